// One key: its versions, a value, and the difference between two values.

import {diff} from '../diff.js';
import {h} from '../dom.js';
import * as format from '../format.js';
import {FOLD, foldManagedFields} from '../managed_fields.js';
import {badge, card, code, href, link, muted, notice, pager, table} from '../widgets.js';
import {keyPath} from './keys.js';

/** @typedef {import('../diff.js').Line} Line */

const CONTEXT_LINES = 4;
const MAX_DIFF_LINES = 5000;
/** @type {Record<string, string>} */
const FORMATS = {json: 'JSON', protobuf: 'Kubernetes Protobuf', cbor: 'CBOR', text: 'Text', binary: 'Binary'};

/** @param {string} label @param {Child} content */
function textBox(label, content) {
  return h('div', {class: 'value', role: 'region', 'aria-label': label, tabindex: '0'}, content);
}

/** Takes the place of managedFields. @param {string} lines its text @param {string} note @param {Child} content */
function fold(lines, note, content) {
  const indent = lines.slice(0, lines.search(/\S/));
  return h('details', {}, h('summary', {}, indent, h('span', {}, `managedFields (${note})`)), content);
}

/** @param {Value} value */
function valueBox(value) {
  const {text, folded} = foldManagedFields(value);
  if (!folded) return textBox('Value', text);
  const [before, after] = text.split(FOLD);
  const note = format.plural(folded.split('\n').length, 'line');
  return textBox('Value', [before, fold(folded, note, folded), after?.slice(1)]);
}

/** The changed lines and those around them. @param {Line[]} lines @param {HTMLElement} [folded] shown for FOLD */
function changeRows(lines, folded) {
  const nearChange = (/** @type {number} */ i) =>
    lines.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1).some((line) => line.kind !== 'same');
  /** @type {HTMLElement[]} */
  const shown = [];
  let skipped = 0;
  const noteSkipped = () => {
    if (skipped > 0) shown.push(h('span', {class: 'muted'}, `⋯ ${format.plural(skipped, 'unchanged line')}`));
    skipped = 0;
  };
  for (const [i, {kind, text}] of lines.entries()) {
    if (shown.length >= MAX_DIFF_LINES) return [...shown, muted('Further changes are not shown.')];
    if (text !== FOLD && !nearChange(i)) {
      skipped++;
      continue;
    }
    noteSkipped();
    if (folded && text === FOLD) shown.push(folded);
    else if (kind === 'same') shown.push(h('span', {}, `  ${text}`));
    else shown.push(kind === 'added' ? h('ins', {}, `+ ${text}`) : h('del', {}, `- ${text}`));
  }
  noteSkipped();
  return shown;
}

/** The fold of a diff. Either text may be "". @param {string} before @param {string} after */
function foldedChanges(before, after) {
  if (before === after) return fold(`  ${after}`, 'unchanged', after.replace(/^/gm, '  '));
  const lines = diff(before, after).filter((line) => line.text);
  const changed = lines.filter((line) => line.kind !== 'same').length;
  return fold(`  ${after || before}`, format.plural(changed, 'changed line'), changeRows(lines));
}

/** @param {Value} older @param {Value} newer */
function diffBox(older, newer) {
  if (older.text === newer.text) return muted('The two values are equal.');
  const before = foldManagedFields(older);
  const after = foldManagedFields(newer);
  return textBox('Changes', changeRows(diff(before.text, after.text), foldedChanges(before.folded, after.folded)));
}

/** @param {Value} value @param {Value | undefined} other */
function valueContent(value, other) {
  const hidden = value.hidden ?? other?.hidden;
  if (hidden) return notice('info', hidden);
  return [
    (value.truncated || other?.truncated) && notice('warning', 'The value is too long; only its start is shown.'),
    other && diffBox(other, value),
    !other && (value.text ? valueBox(value) : muted('The value is empty.')),
  ];
}

/** @param {Versions} history @param {Params} here @param {Value} value @param {Value | undefined} other */
function compareForm(history, here, value, other) {
  const revisions = history.versions.filter((each) => !each.deleted).map((each) => each.revision);
  const candidates = revisions.filter((revision) => revision !== value.revision);
  if (other && !candidates.includes(other.revision)) candidates.push(other.revision);
  if (candidates.length === 0 || value.hidden) return false;
  const select = h('select', {id: 'compare'}, h('option', {value: ''}, 'nothing'), candidates.map((revision) =>
    h('option', {value: String(revision), selected: revision === other?.revision}, `revision ${revision}`)));
  select.addEventListener('change', () => {
    location.hash = href('key', {...here, revision: value.revision, compare: select.value});
  });
  return h('div', {class: 'row'}, h('label', {for: 'compare'}, 'Compare with'), select);
}

/** @param {Versions} history @param {Params} here @param {Value} value @param {Value | undefined} other */
function valueCard(history, here, value, other) {
  const title = other ? `Changes from revision ${other.revision} to ${value.revision}`
    : `Value at revision ${value.revision}`;
  return h('section', {class: 'card stack'},
    h('div', {class: 'row spread'}, h('h2', {}, title), compareForm(history, here, value, other)),
    muted(value.format && [badge('plain', FORMATS[value.format] ?? value.format), ' '],
      `${format.bytes(value.bytes)}, version ${value.version}, created at revision ${value.create_revision}`,
      value.lease && [', lease ', link('lease', {id: value.lease}, value.lease)]),
    valueContent(value, other));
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
  const read = (/** @type {number | undefined} */ revision) => (revision
    ? view.get('value', {key: here.key, revision: revision === oldest ? Math.max(revision, history.compacted) : revision})
    : undefined);
  const [value, other] = await Promise.all([read(selected), read(Number(view.param('compare')))]);
  const deleted = !here.from && Boolean(history.versions[0]?.deleted);
  view.body.replaceChildren(
    h('div', {class: 'card stack'}, keyPath(history.key, deleted),
      h('p', {}, h('strong', {}, code(history.key)), deleted && [' ', badge('critical', 'deleted')])),
    h('div', {class: 'split'}, historyCard(history, here, value?.revision ?? 0),
      value ? valueCard(history, here, value, other) : card('Value', muted('The key has no value.'))));
}
