// The buttons that change something. In read-only mode they are left out.
import { post, url } from './api.js';
import { button, facts, queueName } from './components.js';
import { confirm, toast } from './dialogs.js';
import { h } from './dom.js';
import { number, plural } from './format.js';
import { navigate, reload } from './navigation.js';
import { chooseVariants } from './variants.js';

export const queuedStates = ['due', 'deferred', 'scheduled', 'retrying', 'waiting'];

const pendingButtons = new WeakSet();

// Runs `action` once at a time, reports its failure and then reloads the page's data. The action
// gets a function that says whether the user has left the page since.
export function actionButton(info, label, action, options) {
    const onclick = async ({ currentTarget, detail: clicks }) => {
        // By the second click of a double click, the button may do the opposite.
        if (pendingButtons.has(currentTarget) || clicks > 1) return;
        const page = location.href;
        pendingButtons.add(currentTarget);
        currentTarget.setAttribute('aria-busy', 'true');
        try {
            await action(() => location.href !== page);
        } catch (error) {
            toast(error.message, 'bad');
        }
        pendingButtons.delete(currentTarget);
        currentTarget.removeAttribute('aria-busy');
        reload();
    };
    return !info.read_only && button(label, onclick, options);
}

/** Pauses or resumes a queue, or the whole table if `queue` is null. */
export function pauseButton(info, queue, isPaused) {
    const isTable = queue === null;
    const subject = isTable ? 'all queues' : queueName(queue, info);
    const verb = isPaused ? 'Resume' : 'Pause';
    const effect = isPaused
        ? 'This also ends the pauses of single queues, but not those of keys.'
        : 'No worker starts a job until you resume. Running jobs finish.';
    const action = async () => {
        if (isTable && !(await confirm(`${verb} all queues?`, h('p', effect), verb, 'primary'))) {
            return;
        }
        await post(verb.toLowerCase(), { queue });
        toast(`${verb}d ${subject}. Workers follow within 2 s.`);
    };
    return info.has_control_tables &&
        actionButton(info, isTable ? `${verb} all` : verb, action, {
            name: `${verb} ${subject}`,
            kind: isPaused ? 'primary' : undefined,
        });
}

// Repeating a push whose reply was lost would make a second job.
const push = (path, body) => post(path, body).catch((error) => {
    if (!['unreachable', 'unavailable'].includes(error.code)) throw error;
    throw new Error(`The job may have been pushed, so look for it before you try again. ${error.message}`);
});

/** Pauses or resumes a schedule, and enqueues its job at once. */
export function scheduleButtons(info, { name, paused }) {
    const verb = paused ? 'Resume' : 'Pause';
    const toggle = async () => {
        await post(`schedule/${verb.toLowerCase()}`, { name });
        toast(`${verb}d schedule ${name}.`);
    };
    const run = async () => {
        const content = [facts([['schedule', name]]), h('p', 'Its next run stays as it is.')];
        if (!(await confirm('Enqueue a job now?', content, 'Run now', 'primary'))) return;
        await push('schedule/run', { name });
        toast(`Enqueued a job for schedule ${name}.`);
    };
    return [
        actionButton(info, verb, toggle, { name: `${verb} schedule ${name}` }),
        actionButton(info, 'Run now', run, { name: `Run now: ${name}` }),
    ];
}

function toastCancelled({ cancelled, requested }) {
    const rest = requested > 0 ? ` Asked ${plural(requested, 'running job')} to stop.` : '';
    toast(`Cancelled ${plural(cancelled, 'job')}.${rest}`);
}

export function cancelWithChildrenButton(info, id, { graph }) {
    const isUnfinishedChild = ({ from, to, relation }) => to === 0 && relation === 'await' &&
        [...queuedStates, 'running', 'open', 'closed'].includes(graph.nodes[from].state);
    const action = async () => {
        const content = [
            facts([['id', h('span.mono', id)]]),
            h('p', 'The jobs and job groups that it has pushed or awaits are cancelled too, ',
                'even running ones.'),
        ];
        if (!(await confirm('Cancel job and children?', content, 'Cancel all', 'danger'))) return;
        toastCancelled(await post('job/cancel-with-children', { id }));
    };
    return graph?.edges.some(isUnfinishedChild) && actionButton(info, 'Cancel with children', action);
}

export function removeFromGroupButton(info, id, { job_group: group, result }) {
    const action = async () => {
        const content = [
            facts([['id', h('span.mono', id)], ['job group', h('span.name', group.name)]]),
            h('p', 'The group can then succeed without this job. This cannot be undone.'),
        ];
        if (!(await confirm('Remove job from its group?', content, 'Remove job', 'danger'))) return;
        await post('job-group/remove', { name: group.name, id });
        toast('The job has left its group.');
    };
    return group && result.state !== 'done' && actionButton(info, 'Remove from group', action);
}

export function redriveFromStepButton(info, { id, state }, { name: step, state: stepState }) {
    const action = async (hasLeftPage) => {
        const { count } = await post('job/redrive-from-step', { id, step, dry_run: true });
        if (hasLeftPage()) return;
        const content = [
            facts([['id', h('span.mono', id)], ['step', h('span.name', step)]]),
            h('p', `The job forgets ${plural(count, 'step')}: this one, and all that come `,
                'after it. It may do their work again.'),
        ];
        if (!(await confirm('Redrive from this step?', content, 'Redrive job', 'danger'))) return;
        await post('job/redrive-from-step', { id, step });
        toast('The job was redriven.');
    };
    return ['dead', 'cancelled'].includes(state) && !['pending', 'unread'].includes(stepState) &&
        step !== '[redacted]' &&
        actionButton(info, 'Redrive from here', action, { name: `Redrive from here: ${step}`, kind: 'link' });
}

export function cancelGroupButton(info, { name, pending, complete }) {
    const action = async () => {
        const content = [
            facts([['job group', h('span.name', name)], ['pending', plural(pending, 'member')]]),
            h('p', 'Its unfinished members are cancelled, even running ones, and nobody can add ',
                'to it. Only its completion callbacks run. This cannot be undone.'),
        ];
        if (!(await confirm('Cancel group?', content, 'Cancel group', 'danger'))) return;
        toastCancelled(await post('job-group/cancel', { name }));
    };
    return !complete &&
        actionButton(info, 'Cancel', action, { name: `Cancel group ${name}`, kind: 'danger' });
}

export function pushAgainButton(info, id) {
    const action = async () => {
        const content = [
            facts([['id', h('span.mono', id)]]),
            h('p', 'A new job with the same payload does the work once more.'),
        ];
        if (!(await confirm('Push this job again?', content, 'Push new job', 'primary'))) return;
        const pushed = await push('job/push-again', { id });
        if (pushed.outcome !== 'duplicate') toast(`Pushed job ${pushed.id}.`);
        else toast(`Nothing was pushed, because job ${pushed.id} has the unique key.`, 'warning');
        navigate(url('job', { id: pushed.id }));
    };
    return actionButton(info, 'Push again', action);
}

const operations = {
    retry: { verb: 'Retry', past: 'Retried', effect: 'They become due now.', kind: 'primary' },
    run: {
        path: 'retry',
        verb: 'Run',
        past: 'Brought forward',
        effect: 'They have not failed. They become due now, ahead of their scheduled times.',
        kind: 'danger',
    },
    redrive: {
        verb: 'Redrive',
        past: 'Redrove',
        effect: 'They start again at attempt 1, and keep their error history.',
        kind: 'primary',
    },
    cancel: { verb: 'Cancel', past: 'Cancelled', effect: 'They will not run.', kind: 'danger' },
    delete: { verb: 'Delete', past: 'Deleted', effect: 'This cannot be undone.', kind: 'danger' },
};

const nothingChanged = 'No job was changed. Jobs that are running or locked are skipped.';

// Even this many ids of the greatest length fit into a request.
const idsPerRequest = 500;

// Changes those of the jobs that still match the filter.
async function changeJobs({ past, path }, filter, ids) {
    let count = 0;
    try {
        for (let at = 0; at < ids.length; at += idsPerRequest) {
            if (at > 0) toast(`${past} ${number(count)} of ${plural(ids.length, 'job')}…`, 'neutral');
            const some = { ...filter, ids: ids.slice(at, at + idsPerRequest) };
            count += (await post(`jobs/${path}`, { filter: some })).count;
        }
    } catch (error) {
        throw new Error(`${past} at least ${plural(count, 'job')}, and then failed. ${error.message}`);
    }
    toast(`${past} ${plural(count, 'job')}.`);
}

// What is typed into the search field is not part of the filter before it is submitted.
function submitsTypedSearch(filter) {
    const field = document.querySelector('main [type=search]');
    if (!field || filter.ids || field.value.trim() === (filter.search ?? '').trim()) return false;
    field.form.requestSubmit();
    toast('The list now shows your search. Check it, and choose the action again.', 'warning');
    return true;
}

/**
 * Lists the matching jobs with a dry run, asks, and then changes only those. The question shows the
 * fields of `details` and `filter`.
 */
export function bulkButton(info, operation, given, label, name, details = {}) {
    const { verb, past, effect, kind, path = operation } = operations[operation];
    const action = async (hasLeftPage) => {
        if (submitsTypedSearch(given)) return;
        const choice = given.fingerprint ? await chooseVariants(given, hasLeftPage) : {};
        if (!choice) return;
        const filter = { ...given, fingerprint: choice.fingerprint ?? null };
        const { count, ids } = await post(`jobs/${path}`, { filter, dry_run: true });
        if (hasLeftPage()) return;
        if (ids.length === 0) return toast(nothingChanged, 'warning');
        const conditions = Object.entries({ ...details, ...(choice.messages && { error: choice.messages }), ...given })
            .filter(([, value]) => value !== null)
            .map(([field, value]) =>
                [field, h('span.mono.clamp', [value].flat().join(', ') || '(none)')]);
        const question = `${verb} ${plural(ids.length, 'job')}`;
        const content = [
            facts(conditions),
            count > ids.length &&
                h('p', `They are the first of ${number(count)}. Repeat the action for the others.`),
            h('p', effect),
        ];
        if (await confirm(`${question}?`, content, question, kind)) {
            await changeJobs({ past, path }, filter, ids);
        }
    };
    return actionButton(info, label, action, { name, kind: kind === 'danger' ? kind : undefined });
}

const stopMessages = {
    cancelled: ['The job was cancelled.'],
    deleted: ['The job was deleted.'],
    requested: ['The job is still in flight. It was asked to stop and will not start again.'],
    finished: ['The job had already finished.', 'warning'],
    not_found: ['The job no longer exists.', 'warning'],
};

/** The actions that the job's state allows. */
export function jobButtons(info, { id, state, wait_mark_column: isWaiting }) {
    const makeDue = (operation) => async () => {
        const { count } = await post(`jobs/${operation}`, { filter: { ids: [id] } });
        if (count === 0) toast(nothingChanged, 'warning');
        else toast(isWaiting ? 'The job waits again.' : 'The job is due now.');
    };
    const stop = (operation, effect) => async () => {
        const label = `${operations[operation].verb} job`;
        const content = [
            facts([['id', h('span.mono', id)]]),
            h('p', state === 'running' && 'Its handler is asked to stop. ', effect),
        ];
        if (!(await confirm(`${label}?`, content, label, 'danger'))) return;
        const { result } = await post(`job/${operation}`, { id });
        toast(...stopMessages[result]);
        if (result === 'deleted') navigate(url('jobs'));
    };
    const cancelEffect = info.has_dead_state
        ? 'It will not run, unless you redrive it later.'
        : 'It will not run again. This cannot be undone.';
    const primary = { kind: 'primary' };
    return [
        state === 'scheduled' && actionButton(info, 'Run now', makeDue('retry')),
        state === 'retrying' && actionButton(info, 'Retry now', makeDue('retry'), primary),
        ['dead', 'cancelled', 'expired'].includes(state) &&
            actionButton(info, 'Redrive', makeDue('redrive'), primary),
        [...queuedStates, 'running'].includes(state) &&
            actionButton(info, 'Cancel', stop('cancel', cancelEffect)),
        actionButton(info, 'Delete', stop('delete', operations.delete.effect), { kind: 'danger' }),
    ];
}
