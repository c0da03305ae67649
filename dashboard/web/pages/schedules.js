// The schedules that enqueue jobs at recurring times.
import { scheduleButtons } from '../actions.js';
import { url } from '../api.js';
import {
    badge, emptyState, jobLink, kindLink, needsControlTables, none, pageHeader, queueLink, table,
    time,
} from '../components.js';
import { h } from '../dom.js';
import { exactDuration, localTime, secondsSince } from '../format.js';

const overdueSeconds = 60;

export async function load({ get, query }) {
    try {
        return await get('schedules', { after: query.get('after') });
    } catch (error) {
        if (error.code !== 'schema') throw error;
        return {};
    }
}

function status({ paused, retired, declared, error, next_run: nextRun, failed_job: failed }) {
    if (paused) return badge('paused', 'warning');
    if (retired) return [badge('retired', 'warning'), h('div.note', 'no running process declares it')];
    if (error) return badge('failing', 'bad');
    if (failed) {
        const isDead = failed.state === 'dead';
        return [badge('failing', isDead ? 'bad' : 'warning'),
            h('div.note', `its last job ${isDead ? 'is dead' : 'has failed'}`)];
    }
    if (secondsSince(nextRun) > overdueSeconds) return badge('overdue', 'warning');
    return [badge('active', 'good'), declared && h('div.note', 'while a process declares it')];
}

function timing({ cron, time_zone: zone, every_seconds: every }) {
    if (every) return `every ${exactDuration(every)}`;
    return cron ? [h('span.mono', cron), h('div.note', zone)] : none();
}

function lastRun({ last_run: run, last_job: job, last_skipped: skipped }) {
    return [
        run ? time(run) : none(),
        job && h('div.note', 'job ', jobLink(job)),
        skipped && h('div.note', 'skipped a run ', time(skipped)),
    ];
}

const scheduleTable = (schedules, info) =>
    table('Schedules', schedules, ({ name }) => name, [
        {
            title: 'Name',
            kind: 'lead',
            cell: ({ name, error }) => [h('b.name', name), error && h('div.error-text', error)],
        },
        { title: 'When', cell: timing },
        info.has_queues && { title: 'Queue', cell: ({ queue }) => queueLink(queue, info) },
        schedules.some(({ kind }) => kind) && {
            title: 'Kind',
            cell: ({ kind }) => (kind ? kindLink(kind) : none()),
        },
        { title: 'Status', cell: status },
        {
            title: 'Next run',
            cell: ({ next_run: next, retired }) =>
                (next && !retired ? [time(next), h('div.note', localTime(next))] : none()),
        },
        { title: 'Last run', cell: lastRun },
        !info.read_only && {
            title: 'Actions',
            kind: 'row-actions',
            cell: (schedule) => h('div.actions', scheduleButtons(info, schedule)),
        },
    ]);

export function render({ schedules, more }, { info }) {
    if (!schedules) return [pageHeader('Schedules'), needsControlTables('Schedules')];
    return [
        pageHeader('Schedules'),
        schedules.length > 0
            ? scheduleTable(schedules, info)
            : emptyState('No schedule', 'Add one with ', h('code', 'rowq schedule add'), '.'),
        more && h('p', h('a', { href: url('schedules', { after: schedules.at(-1).name }) },
            'Next page')),
    ];
}
