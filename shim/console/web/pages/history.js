// What was created, changed and deleted, with the command that takes each change back.

import {h} from '../dom.js';
import * as format from '../format.js';
import {badge, card, choices, code, href, muted, notice, table} from '../widgets.js';

/** @type {[name: string, label: string][]} */
const FILTERS = [['namespace', 'Namespace'], ['resource', 'Resource'], ['name', 'Name']];
/** @type {[text: string, hours: number][]} */
const PERIODS = [['Last hour', 1], ['Last day', 24], ['Last week', 168]];
/** @type {Record<HistoryRow['change'], Tone>} */
const TONES = {created: 'ok', changed: 'info', deleted: 'critical'};

/** @param {Params} here */
function filterForm(here) {
  const inputs = FILTERS.map(([name]) => h('input', {id: name, spellcheck: 'false', autocomplete: 'off'}));
  for (const input of inputs) input.value = String(here[input.id]);
  const all = h('input', {id: 'all', type: 'checkbox', checked: Boolean(here.all)});
  const form = h('form', {class: 'row', role: 'search'},
    FILTERS.map(([name, label], i) => [h('label', {for: name}, label), inputs[i]]),
    all, h('label', {for: 'all'}, 'With Leases, Events and status'), h('button', {class: 'primary'}, 'Show'));
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const typed = Object.fromEntries(inputs.map((input) => [input.id, input.value.trim()]));
    location.hash = href('history', {...here, ...typed, all: all.checked ? 1 : 0});
  });
  return form;
}

/** @param {HistoryRow} row */
function objectCell({object, continued, brought_back: isBack, cascade = [], cascade_size: size = 0}) {
  const name = [code(object), continued && ' (continued)', isBack && ' (brought back)'];
  if (size === 0) return name;
  return [name, h('details', {}, h('summary', {}, `and ${format.plural(size, 'object')} with it`),
    h('ul', {}, cascade.map((each) => h('li', {}, code(each))),
      size > cascade.length && h('li', {}, `${format.count(size - cascade.length)} more`)))];
}

/** @param {HistoryRow} row */
function cells(row) {
  return [row.time ? format.time(Date.parse(row.time)) : '–', String(row.revision), badge(TONES[row.change], row.change),
    objectCell(row), row.manager ?? '', row.undo && h('details', {}, h('summary', {}, 'Command'), code(row.undo))];
}

/** @param {import('../view.js').View} view */
export async function showHistory(view) {
  const hours = Number(view.param('hours')) || 1;
  /** @type {Params} */
  const here = {hours, all: view.param('all'), ...Object.fromEntries(FILTERS.map(([name]) => [name, view.param(name)]))};
  const history = await view.get('history', here);
  const reach = `These are from ${history.source}, which has the revisions ${history.first_revision} to ${history.last_revision}.`;
  if (history.first_time) {
    view.tools.replaceChildren(choices('Period', PERIODS.map(([text, each]) =>
      [text, href('history', {...here, hours: each}), each === hours])));
  }
  view.body.replaceChildren(
    h('div', {class: 'card'}, filterForm(here)),
    card(format.plural(history.count, 'change'),
      history.notes.map((note) => notice('info', format.sentence(note))),
      table('Changes', ['Time', '>Revision', 'Change', 'Object', 'Manager', 'Undo'], history.changes.map(cells), 'No change matches.'),
      muted(history.changes.length < history.count && `The newest ${history.changes.length} are shown. `, reach)));
}
