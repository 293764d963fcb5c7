// The tree of keys, one directory and one page at a time.

import {h, update} from '../dom.js';
import * as format from '../format.js';
import {breadcrumbs, choices, code, href, link, muted, pager, table} from '../widgets.js';

const COLUMNS = ['Name', '>Keys below', '>Size', '>Version', '>Mod revision', 'Lease', '>Deleted at revision'];

/** The parameters of this page. @param {string} prefix @param {boolean} deleted lists the deleted keys */
function place(prefix, deleted) {
  return {prefix, show: deleted ? 'deleted' : ''};
}

/** Links to the directories above a key or prefix. @param {string} path @param {boolean} deleted */
export function keyPath(path, deleted) {
  const steps = [link('keys', place('', deleted), deleted ? 'All deleted keys' : 'All keys')];
  for (const match of path.matchAll(/[^/]*\//g)) {
    steps.push(link('keys', place(path.slice(0, match.index + match[0].length), deleted), code(match[0])));
  }
  return breadcrumbs(steps);
}

/** @param {string} prefix @param {boolean} deleted */
function searchForm(prefix, deleted) {
  const input = h('input', {id: 'prefix', class: 'key', spellcheck: 'false', autocomplete: 'off'});
  input.value = prefix;  // unlike the attribute, this puts the cursor at the end
  const form = h('form', {class: 'row', role: 'search'},
    h('label', {for: 'prefix'}, 'Keys that start with'), input, h('button', {class: 'primary'}, 'Show'));
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    location.hash = href('keys', place(input.value, deleted));
  });
  return form;
}

/** @param {KeyEntry} entry @param {number} shared characters of the directory @param {boolean} deleted */
function entryRow({key, keys, current, deleted_revision: deletedAt}, shared, deleted) {
  const name = code(key.slice(shared) || key);
  if (deletedAt) return [link('key', {key}, name), '', '', '', '', '', format.count(deletedAt)];
  if (!current) {
    return [link('keys', place(key, deleted), h('strong', {}, name)), !deleted && format.count(keys ?? 0), '', '', '', '', ''];
  }
  return [
    link('key', {key}, name), '', format.bytes(current.bytes), format.count(current.version),
    format.count(current.revision), current.lease && link('lease', {id: current.lease}, code(current.lease)), '',
  ];
}

/** @param {import('../view.js').View} view */
export async function showKeys(view) {
  const from = view.param('from');
  const wanted = view.param('prefix');
  const deleted = view.param('show') === 'deleted';
  const listing = h('div', {class: 'card stack'});
  view.tools.replaceChildren(choices('Keys to show', [
    ['Current', href('keys', place(wanted, false)), !deleted], ['Deleted', href('keys', place(wanted, true)), deleted]]));
  view.body.replaceChildren(searchForm(wanted, deleted), listing);
  const {prefix, keys, entries, next} = await view.get(deleted ? 'keys/deleted' : 'keys', {prefix: wanted, from});
  const here = place(prefix, deleted);
  const rows = entries.map((entry) => entryRow(entry, prefix.lastIndexOf('/') + 1, deleted));
  const used = (/** @type {unknown} */ _, /** @type {number} */ column) => rows.some((row) => row[column]);
  update(listing,
    h('div', {class: 'row spread'}, keyPath(prefix, deleted),
      muted(deleted ? 'Deleted since the last compaction' : format.plural(keys ?? 0, 'key'))),
    table('Keys', COLUMNS.filter(used), rows.map((row) => row.filter(used)), 'No keys.'),
    rows.length === 0 && !deleted && link('keys', place(prefix, true), 'Look for deleted keys'),
    pager(from && href('keys', here), next && href('keys', {...here, from: next})));
}
