// The live and the lost worker processes, one in each row.
import {
    badge, emptyState, jobLink, kindLink, needsControlTables, none, notice, pageHeader, queueLink,
    table, time,
} from '../components.js';
import { h } from '../dom.js';
import { duration, number, percent, plural, secondsSince } from '../format.js';

const maxJobs = 6;

export const load = ({ get, info }) => (info.has_control_tables ? get('workers') : {});

const runningOf = ({ subscriptions }) =>
    subscriptions.flatMap(({ running }) => running)
        .sort((a, b) => b.stuck - a.stuck || a.started_at.localeCompare(b.started_at));

const sumOf = (parts) => ({
    busy: parts.reduce((sum, { busy }) => sum + busy, 0),
    workers: parts.reduce((sum, { workers }) => sum + workers, 0),
});

// Each subscription of a pool reports the shared workers, so only the largest one counts.
function usageOf({ subscriptions }) {
    const bySize = [...subscriptions].sort((a, b) => b.workers - a.workers);
    return sumOf(bySize.filter((one) =>
        !one.worker_pool || one === bySize.find(({ worker_pool: pool }) => pool === one.worker_pool)));
}

function status(process) {
    const { subscriptions, problems = [] } = process;
    if (process.isLost) return badge('lost', 'bad');
    if (process.stopping) return badge('stopping', 'warning');
    if (process.unresponsive) return badge('unresponsive', 'bad');
    if (subscriptions.some(({ error }) => error) || problems.some(({ job }) => job))
        return badge('failing', 'bad');
    if (runningOf(process).some((job) => job.stuck)) return badge('stuck', 'bad');
    if (subscriptions.length > 0 && subscriptions.every(({ paused }) => paused))
        return badge('paused', 'warning');
    return usageOf(process).busy > 0 ? badge('busy', 'good') : badge('idle', 'neutral');
}

const usageText = ({ busy, workers }) => `${number(busy)} of ${number(workers)}`;

const usageBar = (usage) =>
    h('span.usage',
        h('progress', { max: usage.workers, value: usage.busy, 'aria-label': usageText(usage) }),
        usageText(usage));

function subscriptionItem(one, info) {
    const kinds = one.kinds?.map((kind, at) => [at > 0 && ', ', kind ? kindLink(kind) : '(no kind)']);
    const notes = [kinds, one.fair && 'fair', one.worker_pool && `pool ${one.worker_pool}`,
        one.paused && 'paused'].filter(Boolean);
    return h('span', one.all_queues ? 'all queues' : queueLink(one.queue, info),
        notes.length > 0 && h('span.note', ' (', notes.map((note, at) => [at > 0 && '; ', note]), ')'));
}

function runningJobs(process) {
    const running = runningOf(process);
    const errors = new Set(process.subscriptions.flatMap(({ error }) => error ?? []));
    const jobItem = ({ id, started_at: startedAt, stuck, progress }) =>
        h('span', { 'data-key': id }, jobLink(id), ' ',
            h(stuck ? 'span.nowrap.error-text' : 'span.nowrap.muted', stuck && 'stuck, ',
                duration(Math.round(secondsSince(startedAt))),
                progress && `, ${percent(progress.fraction)}`));
    const more = running.length - maxJobs;
    return [
        [...errors].map((error) => h('div.error-text.clamp', error)),
        process.problems?.slice(0, 3).map(({ job, message }) =>
            h('div.error-text.clamp', job && [jobLink(job), ' '], message)),
        running.length === 0
            ? none()
            : h('div.links', running.slice(0, maxJobs).map(jobItem),
                more > 0 && h('span.muted', `and ${number(more)} more`)),
    ];
}

const workerTable = (processes, info) =>
    table('Workers', processes, ({ id }) => id, [
        {
            title: 'Process',
            kind: 'lead',
            cell: (process) => [
                h('b.name', process.name),
                h('div.note', `rowq ${process.version}, started `, time(process.started_at)),
            ],
        },
        { title: 'Status', kind: 'status', cell: status },
        {
            title: 'Queues',
            cell: ({ subscriptions }) =>
                h('div.links', subscriptions.map((one) => subscriptionItem(one, info))),
        },
        { title: 'Busy', cell: (process) => (process.isLost ? none() : usageBar(usageOf(process))) },
        { title: 'Heartbeat', cell: (process) => time(process.heartbeat_at) },
        { title: 'Running jobs', kind: 'list', cell: runningJobs },
    ]);

const totalText = (processes) =>
    `${plural(processes.length, 'process', 'processes')}, with ` +
    `${usageText(sumOf(processes.map(usageOf)))} workers busy`;

export function render({ workers, lost }, { info }) {
    if (!workers) return [pageHeader('Workers'), needsControlTables('Heartbeats')];
    const skipped = workers.filter(({ error }) => error);
    return [
        pageHeader('Workers', workers.length > 0 && h('strong', totalText(workers))),
        skipped.length > 0 && notice('warning', h('span',
            skipped.map(({ name, error }) => `${name} is skipped: ${error}. `))),
        workers.length === 0 &&
            emptyState('No live worker', 'No process has sent a heartbeat in the last 15 s. ',
                'Start one with ', h('code', 'rowq work --exec COMMAND'), '.'),
        workers.length + lost.length > 0 &&
            workerTable([...workers, ...lost.map((one) => ({ ...one, isLost: true }))], info),
        lost.length > 0 && h('p.note', 'A lost process was killed, or cannot reach the database. ',
            'It is listed for an hour.'),
    ];
}
