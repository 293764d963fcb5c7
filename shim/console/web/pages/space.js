// What fills the store, by resource and namespace: the report of `keelson inspect`.

import {byId, h} from '../dom.js';
import * as format from '../format.js';
import {treemap} from '../treemap.js';
import {breadcrumbs, button, card, choices, code, href, link, meter, muted, stats, table} from '../widgets.js';

/** @typedef {{id: string, label: string, of: (usage: Usage) => number, format: (value: number) => string}} Measure */
/** @type {[Measure, ...Measure[]]} */
const MEASURES = [
  {id: '', label: 'Total size', of: (usage) => usage.bytes + usage.history_bytes, format: format.bytes},
  {id: 'live', label: 'Live', of: (usage) => usage.bytes, format: format.bytes},
  {id: 'history', label: 'History', of: (usage) => usage.history_bytes, format: format.bytes},
  {id: 'keys', label: 'Keys', of: (usage) => usage.keys, format: format.count},
  {id: 'writes', label: 'Writes', of: (usage) => usage.writes, format: format.count},
];
const KEYS_SHOWN = 15;
const QUOTAS_SHOWN = 20;
const MAX_REPORTED_KEY = 1024;  // bytes
const PADDING_PX = 96;  // of the page and the card

/** A scan reads the whole store, so drilling down uses the last one. @type {Space | undefined} */
let lastReport;

/** @param {Group} group */
function nameOf(group) {
  if (group.remainder) return '(all others)';
  return group.name || '(no namespace)';
}

/**
 * A resource leads to its namespaces, and a namespace to its keys.
 * @param {Group} group @param {Measure} measure @param {Group | undefined} resource the group's parent
 */
function addressOf(group, measure, resource) {
  if (group.remainder) return undefined;
  if (!resource) return href('space', {resource: group.name, by: measure.id});
  return resource.prefix ? href('keys', {prefix: resource.prefix + (group.name && `${group.name}/`)}) : undefined;
}

/**
 * @param {Group} group @param {Measure} measure @param {Group | undefined} resource
 * @returns {import('../treemap.js').Tile}
 */
function tileOf(group, measure, resource) {
  const tile = (/** @type {string} */ name, /** @type {number} */ weight) =>
    ({name, weight, figure: measure.format(weight)});
  let parts = (group.namespaces ?? []).map((each) => tile(nameOf(each), measure.of(each)));
  if (!group.namespaces?.some((each) => each.name)) {
    parts = measure === MEASURES[0] ? [tile('live', group.bytes), tile('history', group.history_bytes)] : [];
  }
  return {...tile(nameOf(group), measure.of(group)), address: addressOf(group, measure, resource), parts};
}

/** @param {Group[]} groups @param {Measure} measure @param {Usage} total @param {Group | undefined} resource */
function groupTable(groups, measure, total, resource) {
  const title = resource ? 'Namespace' : 'Resource';
  const rows = [...groups].sort((a, b) => measure.of(b) - measure.of(a)).map((group) => {
    const address = addressOf(group, measure, resource);
    return [
      address ? h('a', {href: address}, nameOf(group)) : nameOf(group),
      meter(measure.of(group), measure.of(total)), format.percent(measure.of(group), measure.of(total)),
      format.count(group.keys), format.bytes(group.bytes), format.bytes(group.history_bytes), format.count(group.writes),
    ];
  });
  return card(`By ${title.toLowerCase()}`,
    table(`${title}s`, [title, measure.label, '>Share', '>Keys', '>Live', '>History', '>Writes'], rows));
}

/** The report has only the start of a long key, so that leads to the keys that start so. @param {KeySpace} key */
function keyLink({key, key_size: size}) {
  return size > MAX_REPORTED_KEY ? link('keys', {prefix: key}, code(`${key}…`)) : link('key', {key}, code(key));
}

/** @param {string} title @param {KeySpace[]} keys @param {Group | undefined} resource */
function keyTable(title, keys, resource) {
  const rows = keys.filter((key) => !resource || key.resource === resource.name).slice(0, KEYS_SHOWN).map((key) =>
    [keyLink(key), format.bytes(key.bytes + key.history_bytes), format.count(key.writes)]);
  return card(title, table(title, ['Key', '>With history', '>Writes'], rows, 'None among the store’s top keys.'));
}

/** @param {Quota[]} quotas */
function quotaTable(quotas) {
  /** @type {(used: number, limit: number | undefined, text: (value: number) => string) => string} */
  const usage = (used, limit, text) => (limit ? `${text(used)} of ${text(limit)}` : text(used));
  const rows = quotas.map((quota) => [
    link('keys', {prefix: quota.prefix}, code(quota.prefix)),
    meter(Math.max(quota.bytes / (quota.max_bytes ?? Infinity), quota.keys / (quota.max_keys ?? Infinity)), 1),
    usage(quota.bytes, quota.max_bytes, format.bytes), usage(quota.keys, quota.max_keys, format.count),
    [quota.max_writes_per_second, quota.max_bytes_per_second && format.bytes(quota.max_bytes_per_second)]
      .filter(Boolean).join(', ') || 'unlimited',
    format.count(quota.rejected_bytes + quota.rejected_keys + quota.rejected_rate),
  ]);
  return card('Quotas', table('Quotas', ['Prefix', 'Used', '>Live', '>Keys', '>Writes allowed per second', '>Rejected'], rows));
}

/** @param {import('../view.js').View} view @param {Space} report */
function render(view, report) {
  const measure = MEASURES.find((each) => each.id === view.param('by')) ?? MEASURES[0];
  const resource = report.resources.find((each) => !each.remainder && each.name === view.param('resource'));
  const groups = resource?.namespaces ?? report.resources;
  const total = resource ?? report.total;
  const since = report.compacted ? `Since the compaction to ${format.count(report.compacted)}` : 'Never compacted';
  const place = resource ? breadcrumbs([link('space', {by: measure.id}, 'All resources'), h('h2', {}, resource.name)])
    : h('h2', {}, 'All resources');
  view.body.replaceChildren(
    stats([
      ['Keys', format.count(total.keys), `At revision ${format.count(report.revision)}`],
      ['Live data', format.bytes(total.bytes), 'Current keys and values'],
      ['History', format.bytes(total.history_bytes), format.plural(total.history_versions, 'old version')],
      ['Writes', format.count(total.writes), since],
    ]),
    h('section', {class: 'card stack'},
      h('div', {class: 'row spread'}, place, choices('Measure', MEASURES.map((each) =>
        [each.label, href('space', {resource: resource?.name, by: each.id}), each === measure]))),
      measure.of(total) === 0 ? muted('Nothing to show.')
        : treemap(groups.map((group) => tileOf(group, measure, resource)), byId('main').clientWidth - PADDING_PX)),
    ...(report.quotas && !resource ? [quotaTable(report.quotas.slice(0, QUOTAS_SHOWN))] : []),
    groupTable(groups, measure, total, resource),
    h('div', {class: 'columns'}, keyTable('Largest keys', report.largest_keys, resource),
      keyTable('Most written keys', report.most_written_keys, resource)));
}

/** @param {import('../view.js').View} view */
export async function showSpace(view) {
  const scan = async () => {
    lastReport = await view.get('space');
    render(view, lastReport);
  };
  view.tools.append(button('Scan again', () => view.attempt(scan)));
  view.signal.addEventListener('abort', () => {
    if (!location.hash.startsWith(href('space'))) lastReport = undefined;
  });
  if (lastReport) render(view, lastReport);
  else await scan();
}
