// Check boxes on a list of jobs, and the actions on the checked ones.
import { bulkButton, queuedStates } from './actions.js';
import { h } from './dom.js';
import { redraw } from './navigation.js';

// The state that each job had when it was checked, by id.
let selected = new Map();
addEventListener('pagechange', () => selected.clear());

const isSelected = ({ id, state }) => selected.get(id) === state;

function checkBox(jobs, attributes) {
    const checked = jobs.every(isSelected);
    const onchange = ({ target }) => {
        for (const { id, state } of jobs) {
            if (target.checked) selected.set(id, state);
            else selected.delete(id);
        }
        redraw();
    };
    const indeterminate = !checked && jobs.some(isSelected);
    return h('input', { type: 'checkbox', checked, indeterminate, onchange, ...attributes });
}

export const jobCheckBox = (job, info) =>
    !info.read_only && job.id !== null && checkBox([job], { 'aria-label': `Select job ${job.id}` });

const actions = [
    ['redrive', 'Redrive', ['dead', 'cancelled', 'expired']],
    ['retry', 'Retry', ['retrying']],
    ['run', 'Run', ['scheduled']],
    ['cancel', 'Cancel', queuedStates],
    ['delete', 'Delete', [...queuedStates, 'done', 'dead', 'cancelled', 'expired', 'other']],
];

/** Also deselects the jobs that have left the page or changed their state. */
export function selectionBar(jobs, info) {
    const chosen = jobs.filter(isSelected);
    selected = new Map(chosen.map(({ id, state }) => [id, state]));
    const actionButton = ([operation, verb, states]) => {
        const some = chosen.filter(({ state }) => states.includes(state));
        if (some.length === 0) return null;
        const state = some.every((job) => job.state === some[0].state) ? some[0].state : null;
        const filter = { state, ids: some.map(({ id }) => id) };
        return bulkButton(info, operation, filter, `${verb} ${some.length} selected…`);
    };
    const selectable = jobs.filter(({ id }) => id !== null);
    return !info.read_only && selectable.length > 0 &&
        h('div.actions.selection', { 'data-key': 'selection' },
            h('label', checkBox(selectable), 'Select all on this page'),
            actions.map(actionButton));
}
