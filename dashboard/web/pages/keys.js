// The partition keys that have the most jobs, those that are held up, and those with their own limit.
import { url } from '../api.js';
import {
    badge, count, emptyState, inexactNote, keyLink, none, pageHeader, queueLink, queueSelect,
    redactionNote, table, time,
} from '../components.js';
import { h } from '../dom.js';
import { total } from '../format.js';
import { keyLimitButton, limitTable } from '../limits.js';
import { navigate } from '../navigation.js';
import { keyPauseButton, newPauseButton } from '../pauses.js';

/**
 * @typedef {import('../pauses.js').Info} Info
 * @typedef {import('../pauses.js').Key} Key
 * @typedef {{query: URLSearchParams, info: Info}} Place
 * @typedef {{held: Key[], largest: Key[], more_held?: boolean}} Report
 * @typedef {{limits: {queue: string, partition_key?: string}[], more_keys?: boolean}} Limits
 */

// Counting the keys reads all jobs, so a page that takes long is not repeated by itself.
const maxPolledMilliseconds = 500;

/** @param {Place & {get: (path: string, query?: object) => Promise<any>, stopPolling: () => void}} page */
export async function load({ get, query, info, stopPolling }) {
    const started = Date.now();
    const [report, stats, limits] = await Promise.all([
        get('keys', { queue: query.get('queue') }),
        get('queues'),
        info.has_control_tables && get('limits').catch(() => null),
    ]);
    const isSlow = Date.now() - started > maxPolledMilliseconds;
    if (isSlow) stopPolling();
    return { report, stats, limits, isSlow };
}

/** @type {Record<string, [string, string]>} */
const holds = {
    paused: ['paused', 'warning'],
    paused_by_handler: ['paused by a handler', 'warning'],
    head_dead: ['its first job is dead', 'bad'],
    head_delayed: ['its first job is delayed', 'neutral'],
    concurrency_limited: ['at its concurrency', 'neutral'],
    rate_limited: ['at its rate', 'neutral'],
};

/** @param {string} title @param {Key[]} keys @param {'since' | 'until'} field */
const timeColumn = (title, keys, field) => keys.some((key) => key[field]) &&
    { title, cell: (/** @type {Key} */ key) => (key[field] ? time(key[field]) : none()) };

/** @param {string} name @param {Key[]} keys @param {Info} info */
const keyTable = (name, keys, info) =>
    // Redacted keys all look the same.
    table(name, keys, (/** @type {Key} */ key) =>
        JSON.stringify([key.queue, info.redacts ? keys.indexOf(key) : key.partition_key]), [
        { title: 'Key', kind: 'lead', cell: (/** @type {Key} */ key) => keyLink(key.partition_key, key.queue || null, info) },
        { title: 'Status', kind: 'status', cell: (/** @type {Key} */ key) => badge(...holds[key.hold ?? ''] ?? ['active', 'good']) },
        info.has_queues &&
            { title: 'Queue', cell: (/** @type {Key} */ { queue }) => (queue ? queueLink(queue, info) : 'all queues') },
        { title: 'Jobs', kind: 'number', cell: (/** @type {Key} */ key) => count(total([key], 'jobs')) },
        timeColumn('Since', keys, 'since'),
        timeColumn('Until', keys, 'until'),
        info.has_control_tables && !info.read_only && !info.redacts && {
            title: 'Actions',
            kind: 'row-actions',
            cell: (/** @type {Key} */ key) => h('div.actions', keyPauseButton(info, key), keyLimitButton(info, key)),
        },
    ]);

/**
 * @param {{report: Report, stats: {queues: object[]}, limits: Limits | null, isSlow: boolean}} loaded
 * @param {Place} place
 */
export function render({ report, stats, limits, isSlow }, { query, info }) {
    const queue = query.get('queue');
    const own = (limits?.limits ?? [])
        .filter((limit) => 'partition_key' in limit && (queue ?? limit.queue) === limit.queue);
    return [
        pageHeader('Keys', info.has_partition_keys && newPauseButton(info, queue)),
        h('div.filters', { 'data-key': 'filters' },
            queueSelect(info, stats.queues, queue,
                (/** @type {string} */ name) => navigate(url('keys', { queue: name })))),
        report.held.length > 0 && [h('h2', 'Held up'), keyTable('Keys that are held up', report.held, info)],
        report.more_held && h('p.note', 'More keys may be held up. ',
            h('code', 'rowq stats --keys --limit 1000'), ' shows more.'),
        report.largest.length > 0
            ? [h('h2', 'Most jobs'), keyTable('Keys with the most jobs', report.largest, info)]
            : emptyState('No unfinished job has a partition key', 'Name the tenant of a job with ',
                h('code', 'rowq push --partition-key acme'), '.'),
        own.length > 0 && [h('h2', 'Own limits'), limitTable(own, info)],
        limits?.more_keys && h('p.note', 'More keys have their own limit. ', h('code', 'rowq limit'), ' lists all.'),
        isSlow && h('p.note', 'Counting took long, so this page is not refreshed by itself.'),
        inexactNote(report.largest),
        redactionNote(info),
    ];
}
