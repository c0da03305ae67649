// The live worker processes and their subscriptions.
import {
    badge, emptyState, jobLink, kindLink, needsControlTables, none, notice, pageHeader, queueLink,
    table, time,
} from '../components.js';
import { h } from '../dom.js';
import { duration, number, percent, secondsSince } from '../format.js';

const maxJobs = 6;

export const load = ({ get, info }) => (info.has_control_tables ? get('workers') : {});

const problemsOf = ({ process: { problems = [] }, subscription }) =>
    problems.filter(({ queue }) => !queue || subscription.all_queues || queue === subscription.queue);

function status({ process, subscription }) {
    if (process.stopping) return badge('stopping', 'warning');
    if (process.unresponsive) return badge('unresponsive', 'bad');
    if (subscription.error || problemsOf({ process, subscription }).some(({ job }) => job))
        return badge('failing', 'bad');
    if (subscription.running.some((job) => job.stuck)) return badge('stuck', 'bad');
    if (subscription.paused) return badge('paused', 'warning');
    if (subscription.worker_pool && subscription.running.length === 0)
        return badge(subscription.busy < subscription.workers ? 'idle' : 'pool full', 'neutral');
    return subscription.busy > 0 ? badge('busy', 'good') : badge('idle', 'neutral');
}

function usage({ subscription: { busy, workers, worker_pool: pool } }) {
    const text = `${number(busy)} of ${number(workers)}`;
    return [
        h('span.usage', h('progress', { max: workers, value: busy, 'aria-label': text }), text),
        pool && h('div.note', `shared pool ${pool}`),
    ];
}

function runningJobs(row) {
    const { running, error } = row.subscription;
    const jobItem = ({ id, started_at: startedAt, stuck, progress }) =>
        h('span.nowrap', { 'data-key': id }, jobLink(id), ' ',
            h(stuck ? 'span.error-text' : 'span.muted', stuck && 'stuck, ',
                duration(Math.round(secondsSince(startedAt))),
                progress && `, ${percent(progress.fraction)}`));
    const more = running.length - maxJobs;
    return [
        error && h('div.error-text.clamp', error),
        problemsOf(row).slice(0, 3).map(({ job, message }) =>
            h('div.error-text.clamp', job && [jobLink(job), ' '], message)),
        h('div.links', running.length === 0 && none(), running.slice(0, maxJobs).map(jobItem),
            more > 0 && h('span.muted', `and ${number(more)} more`)),
    ];
}

function workerTable(workers, info) {
    const rows = workers.flatMap((process) =>
        process.subscriptions.map((subscription) => ({ process, subscription })));
    return table('Workers', rows, (row) => `${row.process.id} ${row.subscription.queue}`, [
        {
            title: 'Process',
            kind: 'lead',
            cell: ({ process }) => [
                h('b.name', process.name),
                h('div.note.nowrap', `rowq ${process.version}, started `, time(process.started_at)),
            ],
        },
        info.has_queues && {
            title: 'Queue',
            cell: ({ subscription }) =>
                subscription.all_queues ? 'all queues' : queueLink(subscription.queue, info),
        },
        rows.some(({ subscription }) => subscription.kinds) && {
            title: 'Kinds',
            cell: ({ subscription: { kinds } }) => (kinds
                ? h('div.links', kinds.map((kind) => (kind ? kindLink(kind) : h('span', '(none)'))))
                : 'all'),
        },
        {
            title: 'Status',
            cell: (row) =>
                [status(row), row.subscription.fair && h('div.note.nowrap', 'fair between keys')],
        },
        { title: 'Busy', cell: usage },
        { title: 'Heartbeat', cell: ({ process }) => time(process.heartbeat_at) },
        { title: 'Running jobs', kind: 'wide', cell: runningJobs },
    ]);
}

export function render({ workers }, { info }) {
    if (!workers) return [pageHeader('Workers'), needsControlTables('Heartbeats')];
    const skipped = workers.filter(({ error }) => error);
    return [
        pageHeader('Workers'),
        skipped.length > 0 && notice('warning', h('span',
            skipped.map(({ name, error }) => `${name} is skipped: ${error}. `))),
        workers.length > 0
            ? workerTable(workers, info)
            : emptyState('No live worker', 'No process has sent a heartbeat in the last 15 s. ',
                'Start one with ', h('code', 'rowq work --exec COMMAND'), '.'),
    ];
}
