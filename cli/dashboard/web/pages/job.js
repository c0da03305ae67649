// One job: why it is not running, its workflow, its payload, its failures and its row.
import {
    cancelWithChildrenButton, jobButtons, redriveFromStepButton, removeFromGroupButton,
} from '../actions.js';
import { nullIf } from '../api.js';
import {
    card, emptyState, evidence, facts, jobLink, kindLink, pageHeader, queueLink, redactionNote,
    stateBadge, textBlock, time,
} from '../components.js';
import { h } from '../dom.js';
import { prettyJson } from '../json_text.js';
import { graphCard, groupCard, progressCard, resultCard, stepsCard } from '../workflow.js';

export async function load({ get, query }) {
    const parameters = { id: query.get('id') ?? '' };
    const [job, explanation, workflow] = await Promise.all([
        get('job', parameters).catch(nullIf('not_found')),
        // The rest of the page is still useful if only the explanation fails.
        get('job/explanation', parameters).catch((error) => ({
            reasons: [],
            notes: [`There is no explanation: ${error.message.replaceAll('`', "'")}`],
        })),
        get('job/workflow', parameters).catch((error) => ({ error })),
    ]);
    return { job, explanation, workflow };
}

// Fixes and notes put commands in backticks. Stored text in them never has a backtick.
const withCode = (text) => text.split('`').map((part, at) => (at % 2 ? h('code', part) : part));

function explanationCard(job, { reasons, notes }, info) {
    const reasonItem = (reason) =>
        h('li', { 'data-key': `${reason.code} ${reason.blocking_job}` },
            h('p.message', info.hides_errors ? h('code', reason.code) : reason.message),
            reason.fix && h('p.fix', withCode(reason.fix)),
            reason.blocking_job && h('p', 'It depends on job ', jobLink(reason.blocking_job), '.'),
            evidence(reason.evidence));
    const isIdle = !['running', 'done'].includes(job.state);
    return card(isIdle ? 'Why is this job not running?' : 'Status',
        h('ul.entries', reasons.map(reasonItem)),
        !info.hides_errors && notes.map((note) => h('p.note', withCode(note))));
}

const payloadCard = (job) =>
    job.payload !== undefined && card('Payload',
        job.payload === '' ? h('p.muted', 'Empty.') : textBlock(prettyJson(job.payload)),
        job.payload_truncated &&
            h('p.note', 'This is only the first 64 KiB.'));

function errorCard(job, info) {
    const failures = job.errors.length === 0 && job.last_error
        ? [{ message: job.last_error }]
        : [...job.errors].reverse();
    const failureItem = ({ attempt, time: failedAt, worker, queue, message }) =>
        h('li', { 'data-key': `${attempt} ${failedAt}` },
            h('p.byline',
                h('strong', attempt ? `Attempt ${attempt}` : 'Failure'),
                failedAt ? time(failedAt) : null,
                worker ? h('span', `on ${worker}`) : null,
                queue && h('span', `in queue ${queue}`)),
            h('pre.error-text', { tabindex: 0 }, message));
    const nothing = info.records_errors ? 'No attempt has failed.' : 'The table records no errors.';
    return card('Error history',
        failures.length > 0 ? h('ul.entries', failures.map(failureItem)) : h('p.muted', nothing));
}

const detailsCard = (job, info) =>
    card('Details', facts([
        ['Queue', info.has_queues && queueLink(job.queue, info)],
        ['Kind', job.kind && kindLink(job.kind)],
        ['Attempt', job.attempt],
        ['Due', job.due_at && time(job.due_at)],
        ['Unique key', job.unique_key],
        ['Worker', job.worker],
        ['Table', info.table],
    ]));

function rowCard({ columns = {}, wait_mark_column: parked }) {
    const cell = (name, value) => {
        if (name === parked) return h('span.muted', 'none until its wait has ended');
        if (value === null) return h('span.muted', 'NULL');
        const text = String(value);
        if (text.length <= 80) return h('span.mono', text);
        return h('details', h('summary.mono.one-line', text.slice(0, 80)), textBlock(text));
    };
    return card('Row',
        facts(Object.entries(columns).map(([name, value]) => [name, cell(name, value)])));
}

export function render({ job, explanation, workflow }, { query, info }) {
    const title = h('span.name', `Job ${query.get('id') ?? ''}`);
    const group = groupCard(workflow, removeFromGroupButton(info, query.get('id'), workflow));
    const cancelAll = cancelWithChildrenButton(info, query.get('id'), workflow);
    if (!job && workflow.result) {
        return [
            pageHeader([title, stateBadge(workflow.result.state)], cancelAll),
            h('p.muted', 'The job has left the table, and its result is kept.'),
            graphCard(workflow), resultCard(workflow), stepsCard(workflow), group,
            redactionNote(info),
        ];
    }
    if (!job) {
        return [
            pageHeader(title),
            emptyState('There is no such job',
                info.keeps_done_jobs
                    ? 'It was deleted or purged, or it never existed. '
                    : 'This table deletes finished jobs, so it may have succeeded. ',
                h('a', { href: 'jobs' }, 'List all jobs')),
        ];
    }
    return [
        pageHeader([title, stateBadge(job.state)], [cancelAll, ...jobButtons(info, job)]),
        workflow.error && h('p.note', `The workflow is unavailable: ${workflow.error.message}`),
        graphCard(workflow),
        h('div.columns', { 'data-key': `job ${job.id}` },
            h('div', progressCard(job), explanationCard(job, explanation, info),
                resultCard(workflow),
                stepsCard(workflow, (step) => redriveFromStepButton(info, job, step)),
                payloadCard(job), errorCard(job, info)),
            h('div', detailsCard(job, info), group, !info.redacts && rowCard(job))),
        redactionNote(info),
    ];
}
