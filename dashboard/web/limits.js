// Shows concurrency and rate limits, and has the dialog that sets one.
import { actionButton } from './actions.js';
import { get, post } from './api.js';
import { badge, facts, keyLink, none, queueLink, queueName, table } from './components.js';
import { confirm, showForm, toast } from './dialogs.js';
import { h } from './dom.js';
import { number, plural } from './format.js';

function subjectOf(limit, info) {
    const queue = queueName(limit.queue, info);
    if ('partition_key' in limit) return `key ${limit.partition_key} of ${queue}`;
    return limit.per_partition_key ? `each key of ${queue}` : queue;
}

// The queue and scope of an existing limit cannot be changed.
async function editLimit(info, limit, isNew, hasLeftPage) {
    const key = limit.partition_key ?? null;
    const { limits } = await get('limits', { partition_key: key }, true);
    if (hasLeftPage()) return;
    const input = (label, attributes) => h('input', { 'aria-label': label, ...attributes });
    const integer = (label, placeholder) => input(label, { type: 'number', min: 1, placeholder });
    const queue = input('Queue', { value: limit.queue, disabled: !isNew, required: isNew });
    const perKey = input('Per key', { type: 'checkbox', checked: limit.per_partition_key, disabled: !isNew });
    const unset = key === null ? 'none' : 'as for each key';
    const fields = {
        concurrency: integer('Concurrency', unset),
        rate: input('Rate', { placeholder: `${unset}, or as in 100/s` }),
        burst: integer('Burst', '0.1 s of the rate'),
    };
    const name = () => (queue.value === limit.queue ? limit.queue : queue.value.trim());
    // Saving replaces the whole limit. A default value shows only in a field that the user has not edited.
    const showPresentValues = () => {
        const present = limits.find((one) => one.queue === name() &&
            one.per_partition_key === perKey.checked && (one.partition_key ?? null) === key);
        for (const [value, field] of Object.entries(fields)) field.defaultValue = present?.[value] ?? '';
    };
    for (const field of [queue, perKey]) field.addEventListener('input', showPresentValues);
    showPresentValues();
    const form = facts([
        ['Queue', info.has_queues && queue],
        key === null ? ['Per key', perKey] : ['Key', h('span.name', key)],
        ['Concurrency', fields.concurrency],
        ['Rate', fields.rate],
        ['Burst', fields.burst],
    ]);
    const integerOf = ({ value }) => (value === '' ? null : Number(value));
    await showForm('Set a limit', form, 'Set limit', async () => {
        const changed = await post('limit/set', {
            queue: name(),
            per_partition_key: perKey.checked,
            partition_key: key,
            concurrency: integerOf(fields.concurrency),
            rate: fields.rate.value.trim() || null,
            burst: integerOf(fields.burst),
        }).catch((error) => {
            throw new Error(error.message.replace(/^body\./, 'The '));
        });
        toast(`Limited ${subjectOf(changed, info)}. Workers follow within 2 s.`);
    });
}

async function deleteLimit(info, limit) {
    const effect = h('p', `Workers then run the jobs of ${subjectOf(limit, info)} without it.`);
    if (!(await confirm('Delete the limit?', effect, 'Delete', 'danger'))) return;
    const { queue, per_partition_key: perKey, partition_key: key = null } = limit;
    await post('limit/delete', { queue, per_partition_key: perKey, partition_key: key });
    toast('Deleted the limit. Workers follow within 2 s.');
}

/** `queue` is the name to suggest, or null. */
export const addLimitButton = (info, queue) =>
    info.has_control_tables &&
    actionButton(info, 'Set a limit', (hasLeft) => editLimit(info, { queue }, true, hasLeft));

/** Sets the own limit of a key in its queue. */
export const keyLimitButton = (info, { queue, partition_key: key }) =>
    (queue || !info.has_queues) &&
    actionButton(info, 'Limit…', (hasLeft) => editLimit(info, { queue, partition_key: key }, false, hasLeft), {
        name: `Limit key ${key}`,
    });

function status({ per_partition_key: perKey, reached }) {
    if (reached === 0) return badge('not reached', 'neutral');
    return badge(perKey ? `reached by ${plural(reached, 'key')}` : 'reached', 'warning');
}

/** The limits of one queue, for its row. */
export function limitSummary(limits) {
    const line = ({ concurrency, rate, per_partition_key: perKey, reached }) => {
        const terms = [concurrency && `${number(concurrency)} at once`, rate].filter(Boolean);
        return h('div.limit',
            terms.map((term, at) => [at > 0 && ', ', h('span.nowrap', term)]),
            perKey && [' ', h('span.nowrap', 'per key')],
            reached > 0 && [' ', badge('reached', 'warning')]);
    };
    return limits.length > 0 ? limits.map(line) : none();
}

export function limitTable(limits, info) {
    const count = (title, field) => ({
        title,
        kind: 'number',
        cell: (limit) => (field in limit ? number(limit[field]) : none()),
    });
    const actions = (limit) => h('div.actions',
        actionButton(info, 'Edit', (hasLeft) => editLimit(info, limit, false, hasLeft), {
            name: `Edit the limit of ${subjectOf(limit, info)}`,
        }),
        actionButton(info, 'Delete', () => deleteLimit(info, limit), {
            name: `Delete the limit of ${subjectOf(limit, info)}`,
        }));
    const keyOf = (limit) => (info.redacts ? limits.indexOf(limit) : subjectOf(limit, info));
    return table('Limits', limits, keyOf, [
        {
            title: 'Limit',
            kind: 'lead',
            cell: (limit) => [
                'partition_key' in limit && [keyLink(limit.partition_key, limit.queue, info), h('span.muted', ' in ')],
                queueLink(limit.queue, info),
                limit.per_partition_key && h('span.muted', ' per key'),
            ],
        },
        { title: 'Status', kind: 'status', cell: status },
        count('Concurrency', 'concurrency'),
        count('In use', 'slots_in_use'),
        { title: 'Rate', kind: 'number', cell: ({ rate }) => rate ?? none() },
        count('Burst', 'effective_burst'),
        !info.read_only && !(info.redacts && limits.some((limit) => 'partition_key' in limit)) &&
            { title: 'Actions', kind: 'row-actions', cell: actions },
    ]);
}
