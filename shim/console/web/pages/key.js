// One key: its versions, a value, and the difference between two values.

import {h} from '../dom.js';
import * as format from '../format.js';
import {badge, card, code, href, link, muted, notice, pager, table} from '../widgets.js';
import {keyPath} from './keys.js';

/** @type {Record<string, string>} */
const FORMATS = {json: 'JSON', protobuf: 'Kubernetes Protobuf', cbor: 'CBOR', text: 'Text', binary: 'Binary'};

/** @param {string} label @param {Child} content */
function textBox(label, content) {
  return h('div', {class: 'value', role: 'region', 'aria-label': label, tabindex: '0'}, content);
}

/** Takes the place of managedFields. @param {string} heading its first line @param {string} note @param {Child} content */
function fold(heading, note, content) {
  const indent = heading.slice(0, heading.search(/\S/));
  return h('details', {}, h('summary', {}, indent, h('span', {}, `managedFields (${note})`)), content);
}

/** @param {Value} value */
function valueBox({text = '', managed_fields: managed}) {
  if (!managed?.count) return textBox('Value', text);
  const lines = text.split('\n');
  const end = managed.first + managed.count;
  const folded = lines.slice(managed.first, end).join('\n');
  return textBox('Value', [`${lines.slice(0, managed.first).join('\n')}\n`,
    fold(folded, format.plural(managed.count, 'line'), folded), lines.slice(end).join('\n')]);
}

/** @param {DiffRow} row @param {HTMLElement} [folded] the changes of managedFields @returns {Child} */
function changeRow(row, folded) {
  switch (row.kind) {
    case 'same': return h('span', {}, `  ${row.text}`);
    case 'added': return h('ins', {}, `+ ${row.text}`);
    case 'removed': return h('del', {}, `- ${row.text}`);
    case 'skipped': return h('span', {class: 'muted'}, `⋯ ${format.plural(row.count, 'unchanged line')}`);
    case 'fold': return folded;
    default: return muted('Further changes are not shown.');
  }
}

/** @param {Changes} changes */
function diffBox({equal, rows, managed_fields: managed}) {
  if (equal) return muted('The two values are equal.');
  const note = managed.changed ? format.plural(managed.changed, 'changed line') : 'unchanged';
  const folded = fold(`  ${managed.heading}`, note, managed.rows.map((row) => changeRow(row)));
  return textBox('Changes', rows.map((row) => changeRow(row, folded)));
}

/** @param {Value} value */
function valueContent(value) {
  if (value.hidden) return notice('info', value.hidden);
  const warning = value.truncated && notice('warning', 'The value is too long; only its start is shown.');
  if (value.changes) return [warning, diffBox(value.changes)];
  return [warning, value.text ? valueBox(value) : muted('The value is empty.')];
}

/** @param {Versions} history @param {Params} here @param {Value} value */
function compareForm(history, here, value) {
  const revisions = history.versions.filter((each) => !each.deleted).map((each) => each.revision);
  const candidates = revisions.filter((revision) => revision !== value.revision);
  if (value.compared && !candidates.includes(value.compared)) candidates.push(value.compared);
  if (candidates.length === 0 || (value.hidden && !value.compared)) return false;
  const select = h('select', {id: 'compare'}, h('option', {value: ''}, 'nothing'), candidates.map((revision) =>
    h('option', {value: String(revision), selected: revision === value.compared}, `revision ${revision}`)));
  select.addEventListener('change', () => {
    location.hash = href('key', {...here, revision: value.revision, compare: select.value});
  });
  return h('div', {class: 'row'}, h('label', {for: 'compare'}, 'Compare with'), select);
}

/** @param {Versions} history @param {Params} here @param {Value} value */
function valueCard(history, here, value) {
  const title = value.compared ? `Changes from revision ${value.compared} to ${value.revision}`
    : `Value at revision ${value.revision}`;
  return h('section', {class: 'card stack'},
    h('div', {class: 'row spread'}, h('h2', {}, title), compareForm(history, here, value)),
    muted(value.format && [badge('plain', FORMATS[value.format] ?? value.format), ' '],
      `${format.bytes(value.bytes)}, version ${value.version}, created at revision ${value.create_revision}`,
      value.lease && [', lease ', link('lease', {id: value.lease}, value.lease)]),
    valueContent(value));
}

/** @param {Versions} history @param {Params} here @param {number} selected */
function historyCard(history, here, selected) {
  const rows = history.versions.map(({revision, deleted, version, bytes}) => {
    if (deleted) return [String(revision), '', badge('critical', 'deleted')];
    const address = (/** @type {number} */ compare) => href('key', {...here, revision, compare});
    const changes = version > 1 && revision > history.compacted &&
      h('a', {href: address(revision - 1), id: `diff-${revision}`, 'aria-label': `Diff of ${revision}`}, 'Diff');
    return [
      h('a', {href: address(0), id: `at-${revision}`, 'aria-current': revision === selected && 'true'}, String(revision)),
      format.bytes(bytes), version === 1 ? badge('ok', 'created') : changes,
    ];
  });
  const {key} = history;
  return card('History',
    table('Versions', ['Revision', '>Size', 'Change'], rows, 'No versions in these revisions.'),
    pager(Boolean(here.from) && href('key', {key}), history.next > 0 && href('key', {key, from: history.next})),
    history.next === 0 && history.compacted > 0 && muted(`Compacted to revision ${history.compacted}.`));
}

/** @param {import('../view.js').View} view */
export async function showKey(view) {
  const here = {key: view.param('key'), from: view.param('from')};
  const history = await view.get('versions', {key: here.key, revision: here.from});
  const selected = Number(view.param('revision')) || history.versions.find((each) => !each.deleted)?.revision;
  // A version that was current at the compaction can be read only at that revision.
  const oldest = history.versions.at(-1)?.revision ?? 0;
  const readable = (/** @type {number} */ revision) =>
    (revision === oldest ? Math.max(revision, history.compacted) : revision);
  const compare = view.param('compare') && readable(Number(view.param('compare')));
  const value = selected ? await view.get('value', {key: here.key, revision: readable(selected), compare}) : undefined;
  const deleted = !here.from && Boolean(history.versions[0]?.deleted);
  view.body.replaceChildren(
    h('div', {class: 'card stack'}, keyPath(history.key, deleted),
      h('p', {}, h('strong', {}, code(history.key)), deleted && [' ', badge('critical', 'deleted')])),
    h('div', {class: 'split'}, historyCard(history, here, value?.revision ?? 0),
      value ? valueCard(history, here, value) : card('Value', muted('The key has no value.'))));
}
