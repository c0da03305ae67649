// One job: why it is not running, its workflow, its payload, its runs and its row.
import {
    cancelWithChildrenButton, jobButtons, pushAgainButton, redriveFromStepButton,
    removeFromGroupButton,
} from '../actions.js';
import { nullIf, url } from '../api.js';
import {
    card, emptyState, evidence, facts, jobLink, kindLink, pageHeader, queueLink, redactionNote,
    stateBadge, textBlock, time,
} from '../components.js';
import { h } from '../dom.js';
import { prettyJson } from '../json_text.js';
import { historyExtent, timelineCard } from '../runs.js';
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
    // The runs are read last, so that they include that of a job whose row has just gone.
    const past = await get('job/runs', parameters);
    const isUnknown = !job && past.runs.length === 0 && !past.error;
    const { settings } = isUnknown ? await get('history/settings') : {};
    return { job, explanation, workflow, past, settings };
}

// Fixes and notes put commands in backticks. Stored text in them never has a backtick.
const withCode = (text) => text.split('`').map((part, at) => (at % 2 ? h('code', part) : part));

// The card of the runs has the job's whole error.
const shortened = (job) => (fact) => {
    const isOwnError = fact.name === 'error' && job.error_summary && fact.value.length > 200 &&
        job.last_error?.includes(fact.value.slice(0, 100));
    return isOwnError ? { ...fact, value: job.error_summary } : fact;
};

function explanationCard(job, { reasons, notes }, info) {
    const reasonItem = (reason) =>
        h('li', { 'data-key': `${reason.code} ${reason.blocking_job}` },
            h('p.message', info.hides_errors ? h('code', reason.code) : reason.message),
            reason.fix && h('p.fix', withCode(reason.fix)),
            reason.blocking_job && h('p', 'It depends on job ', jobLink(reason.blocking_job), '.'),
            evidence(reason.evidence.map(shortened(job))));
    const isIdle = !['running', 'done'].includes(job.state);
    return card(isIdle ? 'Why is this job not running?' : 'Status',
        h('ul.entries', reasons.map(reasonItem)),
        !info.hides_errors && notes.map((note) => h('p.note', withCode(note))));
}

const payloadCard = (job) =>
    job.payload !== undefined && card('Payload',
        job.payload === '' ? h('p.muted', 'Empty.') : textBlock(prettyJson(job.payload)),
        job.payload_truncated && h('p.note', 'Only the beginning is shown or was kept.'));

const detailsCard = (job, info) =>
    card('Details', facts([
        ['Queue', info.has_queues && queueLink(job.queue, info)],
        ['Kind', job.kind && kindLink(job.kind)],
        ['Attempt', job.attempt],
        ['Due', job.due_at && time(job.due_at)],
        ['Unique key', job.unique_key],
        ['Partition key', job.partition_key],
        ['Headers', job.headers && h('span.mono', job.headers)],
        ['Worker', job.worker],
        ['Table', info.table],
    ]));

function rowCard({ columns = {}, wait_mark_column: waitMark }) {
    const cell = (name, value) => {
        if (name === waitMark) return h('span.muted', 'none until its wait has ended');
        if (value === null) return h('span.muted', 'NULL');
        const text = String(value);
        if (text.length <= 80) return h('span.mono', text);
        return h('details', h('summary.mono.one-line', text.slice(0, 80)), textBlock(text));
    };
    return card('Row',
        facts(Object.entries(columns).map(([name, value]) => [name, cell(name, value)])));
}

export function render({ job, explanation, workflow, past, settings }, { query, info }) {
    const title = h('span.name', `Job ${query.get('id') ?? ''}`);
    const group = groupCard(workflow, removeFromGroupButton(info, query.get('id'), workflow));
    const cancelAll = cancelWithChildrenButton(info, query.get('id'), workflow);
    const record = past.runs.find((run) => 'payload' in run) ?? past.runs[0];
    const isRepeatable = job ? job.state === 'done' : past.runs[0]?.outcome !== 'deleted';
    const pushAgain = record && isRepeatable && pushAgainButton(info, record.job);
    if (!job && (record || workflow.result)) {
        const state = workflow.result?.state ?? past.state;
        const former = { ...record, id: query.get('id') };
        return [
            pageHeader([title, state && stateBadge(state)], cancelAll, pushAgain),
            h('p.muted', 'The job has left the table.'),
            graphCard(workflow),
            h('div.columns', { 'data-key': `former job ${former.id}` },
                h('div', resultCard(workflow), stepsCard(workflow),
                    timelineCard(former, past, info)),
                h('div', record && [payloadCard(former), detailsCard(former, info)], group)),
            redactionNote(info),
        ];
    }
    if (!job) {
        return [
            pageHeader(title),
            emptyState('There is no such job',
                settings
                    ? historyExtent(past.oldest, settings)
                    : `It may have finished, but the history is unavailable: ${past.error} `,
                h('a', { href: url('jobs') }, 'List all jobs')),
        ];
    }
    return [
        pageHeader([title, stateBadge(job.state)], cancelAll, pushAgain, jobButtons(info, job)),
        workflow.error && h('p.note', `The workflow is unavailable: ${workflow.error.message}`),
        graphCard(workflow),
        h('div.columns', { 'data-key': `job ${job.id}` },
            h('div', progressCard(job), explanationCard(job, explanation, info),
                resultCard(workflow),
                stepsCard(workflow, (step) => redriveFromStepButton(info, job, step)),
                payloadCard(job), timelineCard(job, past, info)),
            h('div', detailsCard(job, info), group, !info.redacts && rowCard(job))),
        redactionNote(info),
    ];
}
