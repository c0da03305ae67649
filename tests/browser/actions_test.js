// Tests that an action does what its dialog has shown, and that the front page tells the truth.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
    audit, openPage, pageAt, rowq, startBrowser, startDashboard, startRowq, stopChildren,
} from './support.js';

const browser = await startBrowser();

// Each scenario gets a table of its own, with its own dashboard and page.
async function setUp(name, database) {
    const options = [...database.options(name), '--table', name];
    const cli = (args, input) => rowq([...args, ...options], input);
    rowq(['init', ...options, ...database.init]);
    const page = await openPage(browser);
    page.setDefaultTimeout(15_000);
    const home = await startDashboard(options);
    const lines = (text) => text.split('\n').filter(Boolean);
    return {
        cli,
        home,
        options,
        page,
        start: (args) => startRowq([...args, ...options]),
        open: (path) => page.goto(pageAt(home, path)),
        button: (label) => page.getByRole('button', { name: label, exact: true }),
        see: (text) => page.getByText(text).filter({ visible: true }).first().waitFor(),
        ids: (...args) => lines(cli(['ls', '--json', ...args])).map((line) => JSON.parse(line).id),
        // Each job dies with its payload as the error.
        kill: (queue, errors) => {
            if (errors) cli(['push', '--queue', queue, '--lines'], errors.join('\n'));
            cli(['work', '--queue', queue, '--drain', '--max-attempts', '1',
                '--exec', 'cat >&2; exit 1']);
        },
    };
}

const actionScenarios = {
    async 'a confirmed action changes only the jobs that it has counted'(
        { cli, open, button, see, ids, kill }) {
        cli(['push', '--queue', 'late', 'first']);
        kill('mail', ['second', 'third']);
        await open('jobs?state=dead');
        await button('Delete all…').click();
        await see('Delete 2 jobs?');
        kill('late');
        await button('Delete 2 jobs').click();
        await see('Deleted 2 jobs');
        assert.deepEqual(ids(), [1]);
    },

    async 'a key can be found, paused, limited and emptied'({ cli, page, open, button, see, ids }) {
        const key = 'acme <b>';
        cli(['push', '--partition-key', key, '--lines'], 'a\nb\nc');
        cli(['push', '--partition-key', 'zed', 'd']);
        await open('keys');
        await button(`Pause key ${key}`).click();
        await page.getByLabel('For', { exact: true }).fill('10m');
        await audit(page, 'pause-key');
        await button('Pause').click();
        await see('Held up');
        assert.match(cli(['stats', '--keys']), /acme <b> +3 +paused/);
        await page.getByRole('button', { name: /limit/i }).first().click();
        await page.getByLabel(/concurrency/i).fill('7');
        await page.keyboard.press('Enter');
        await see('Own limits');
        assert.equal(JSON.parse(cli(['limit', '--json'])).partition_key, key);
        await audit(page, 'keys');
        await button(`Resume key ${key}`).first().click();
        await see('Resumed key');
        await page.getByRole('link', { name: key }).first().click();
        await page.getByRole('link', { name: /^Due/ }).click();
        await button('Cancel all…').click();
        await audit(page, 'jobs-of-key');
        await button('Cancel 3 jobs').click();
        await see('Cancelled 3 jobs');
        assert.deepEqual(ids('--state', 'due'), [4]);
    },

    async 'an action on more jobs than fit into a request changes them all'(
        { cli, open, button, see, ids }) {
        cli(['push', '--delay', '1h', '--lines'], 'x\n'.repeat(2500));
        await open('jobs?state=scheduled');
        await button('Cancel all…').click();
        await button('Cancel 2,500 jobs').click();
        await see('Cancelled 2,500 jobs');
        assert.deepEqual(ids('--state', 'scheduled'), []);
    },

    async 'an action on an error group shows its messages, and takes only the chosen ones'(
        { page, open, button, see, ids, kill }) {
        kill('pay', ['card_declined', 'rate_limit', 'card_declined']
            .map((code, at) => `StripeError: '${code}' for cus_100000${at}`));
        await open('errors');
        await page.getByRole('button', { name: /^Delete the jobs/ }).click();
        await page.getByRole('checkbox', { name: /^2 jobs .*card_declined/ }).waitFor();
        await page.getByRole('checkbox', { name: /^1 job .*rate_limit/ }).uncheck();
        await audit(page, 'variants');
        await button('Continue').click();
        await button('Delete 2 jobs').click();
        await see('Deleted 2 jobs');
        assert.deepEqual(ids(), [2]);
    },

    async 'a typed search is applied before an action, and a dialog belongs to its page'(
        { page, open, button, see, kill }) {
        kill('mail', ['keep this', 'drop that']);
        await open('jobs?state=dead');
        await see('2 jobs on this page');
        await page.getByRole('searchbox').fill('drop that ');
        await button('Delete all…').click();
        await see('1 job on this page');
        assert.equal(await page.getByRole('dialog').count(), 0);
        await button('Delete all…').click();
        await page.getByRole('dialog').getByText(/In the table jobs_/).waitFor();
        await page.goBack();
        await page.getByRole('dialog').waitFor({ state: 'detached' });
    },

    async 'setting a concurrency keeps the rate, and a bad value keeps the form'(
        { cli, page, open, button, see }) {
        const field = (name) => page.getByRole('dialog').getByLabel(name, { exact: true });
        cli(['limit', '--queue', 'mail', '--rate', '600/m']);
        await open('');
        await button('Set a limit').click();
        await field('Concurrency').fill('3');
        await field('Queue').fill(' mail ');
        assert.equal(await field('Rate').inputValue(), '600/m');
        await field('Rate').fill('fast');
        await page.keyboard.press('Enter');
        await page.getByRole('dialog').getByText(/"fast" is not a rate/).waitFor();
        await audit(page, 'limit');
        await field('Rate').fill('600/m');
        await page.keyboard.press('Enter');
        await see('Limited mail');
        const { queue, concurrency, rate } = JSON.parse(cli(['limit', '--json']));
        assert.deepEqual([queue, concurrency, rate], ['mail', 3, '600/m']);
        page.problems.length = 0;
    },

    async 'a double click pauses a queue'({ cli, page, open, button }) {
        cli(['push', '--queue', 'mail', 'x']);
        await open('');
        await button('Pause mail').click();
        await button('Resume mail').waitFor();
        const posts = [];
        page.on('request', (request) => request.method() === 'POST' && posts.push(request.url()));
        await page.mouse.down({ clickCount: 2 });
        await page.mouse.up({ clickCount: 2 });
        await page.waitForResponse(/api\/queues/);
        assert.deepEqual(posts, []);
    },

    async 'a lost reply says that the job may exist'({ cli, page, open, button, see }) {
        cli(['push', 'x']);
        cli(['work', '--drain', '--exec', 'true']);
        await page.route('**/push-again*', (route) => route.fetch().then(() => route.abort()));
        await open('job?id=1');
        await button('Push again').click();
        await button('Push new job').click();
        await see('The job may have been pushed');
        page.problems.length = 0;
    },
};

const displayScenarios = {
    async 'a token that rowq has made opens the API, and stays out of addresses and cookies'(
        { cli, home, page, open, see }) {
        const [address, token] = home.split('#token=');
        assert.match(token, /^[0-9a-f]{32}$/);
        cli(['push', 'private']);
        for (const headers of [{}, { Authorization: `Bearer ${'0'.repeat(32)}` }]) {
            assert.equal((await page.request.get(`${address}api/jobs`, { headers })).status(), 401);
        }
        await page.goto(`${address}jobs`);
        await see('Open the address that rowq ui has printed');
        await open('jobs');
        await see('private');
        assert.equal(page.url(), `${address}jobs`);
        await page.goto(`${address}job?id=1`);
        await see('private');
        assert.deepEqual(await page.context().cookies(), []);
        page.problems.length = 0;
    },

    async 'a dashboard that redacts warns of several messages, and changes the jobs'(
        { options, page, button, see, ids, kill }) {
        kill('pay', ["StripeError: 'card_declined'", "StripeError: 'rate_limit'"]);
        await page.goto(pageAt(await startDashboard([...options, '--redact', 'x']), 'errors'));
        await page.getByRole('button', { name: /^Delete the jobs/ }).click();
        await see('have several messages');
        assert.doesNotMatch(await page.content(), /card_declined/);
        await button('Continue').click();
        await button('Delete 2 jobs').click();
        await see('Deleted 2 jobs');
        assert.deepEqual(ids(), []);
    },

    async 'the verdict is not green beside a red row, and moves no row'({ cli, page, open, see }) {
        const { promise: released, resolve: release } = deferred();
        await page.route('**/api/doctor*', (route) => released.then(() => route.continue()));
        cli(['push', '--queue', 'mail', 'x']);
        cli(['push', '--queue', 'held', 'x']);
        cli(['pause', '--queue', 'held']);
        await open('');
        const row = page.getByRole('row', { name: /^mail no worker/ });
        const before = await row.boundingBox();
        release();
        await see(/checked .*(ago|now)/);
        assert.deepEqual(await row.boundingBox(), before);
        const verdict = page.locator('.verdict:not([data-tone=good])');
        await verdict.getByText(/mail: .*no worker/).waitFor();
        await verdict.getByText(/held: .*paused/).waitFor();
        await audit(page, 'unserved');
    },

    async 'the verdict is renewed after an action or an outage, and is never old'(
        { page, open, button, see }) {
        const green = page.locator('.verdict[data-tone=good]');
        const check = () => page.waitForRequest(/api\/doctor/);
        await page.clock.install();
        await open('');
        await green.waitFor();
        await button('Pause all queues').click();
        await Promise.all([check(), button('Pause').click()]);
        await button('Resume all queues').click();
        await button('Resume').click();
        await green.waitFor();

        await page.route('**/api/**', (route) => route.abort());
        await see('The dashboard server does not answer');
        assert.equal(await green.count(), 0);
        await Promise.all([check(), page.unrouteAll()]);
        await green.waitFor();

        await button('Live').click();
        await page.clock.fastForward('03:00');
        await see('The last check is out of date');
        page.problems.length = 0;
    },

    async 'error groups keep their places'({ cli, page, open, see, kill }) {
        const rows = () => page.locator('tbody tr td:first-child a.mono').allTextContents();
        kill('mail', ['alpha']);
        kill('mail', ['beta']);
        await open('errors');
        await see('alpha');
        const before = await rows();
        cli(['delete', '2']);
        kill('mail', ['gamma']);
        await see('gamma');
        assert.deepEqual(await rows(), [...before, 'exit status 1: gamma']);
    },

    async 'the page says when a selection holds its updates'({ cli, page, open, button }) {
        cli(['push', 'some text']);
        await open('jobs');
        await page.getByText('some text').selectText();
        await button('Held').waitFor();
        await page.evaluate('getSelection().removeAllRanges()');
        await button('Live').waitFor();
    },

    async 'a killed worker is shown as lost'({ page, open, start }) {
        const worker = start(['work', '--exec', 'true']);
        await open('workers');
        await page.getByRole('row', { name: / idle / }).waitFor();
        worker.kill('SIGKILL');
        await page.getByRole('row', { name: / lost / }).waitFor({ timeout: 60_000 });
        await audit(page, 'lost-worker');
    },

    async 'a schedule whose job has died is not green'({ cli, page, open, kill }) {
        cli(['schedule', 'add', 'doomed', '--every', '1h', 'x']);
        cli(['schedule', 'run', 'doomed']);
        kill('default');
        await open('schedules');
        const failing = page.getByRole('row', { name: /failing.*its last job is dead/ });
        await failing.waitFor();
        cli(['schedule', 'run', 'doomed']);
        await open('schedules');
        await failing.waitFor();
        cli(['work', '--drain', '--exec', 'true']);
        await failing.waitFor({ state: 'detached' });
    },

    async 'a schedule shows its exact times'({ cli, open, see }) {
        cli(['schedule', 'add', 'odd', '--every', '629m', 'x']);
        await open('schedules');
        await see('every 10 h 29 min');
        await see(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/);
    },

    async 'a long error is shown once, below the payload'({ cli, page, open, kill }) {
        cli(['push', `${'a long line\n'.repeat(80)}the end`]);
        kill('default');
        await open('job?id=1');
        const payload = await page.getByRole('heading', { name: 'Payload' }).boundingBox();
        assert.ok(payload.y < 600);
        const cause = page.locator('section', { hasText: 'Why is this job not running?' });
        assert.doesNotMatch(await cause.textContent(), /a long line\s+a long line/);
    },
};

function deferred() {
    let resolve;
    return { promise: new Promise((done) => { resolve = done; }), resolve };
}

const server = (variable, init) =>
    process.env[variable] && { options: () => ['--db', process.env[variable]], init };
const databases = {
    sqlite: { options: (name) => ['--db', `sqlite:${name}.db`], init: [] },
    postgres: server('ROWQ_TEST_POSTGRES', ['--claim', 'row-lock']),
    mariadb: server('ROWQ_TEST_MARIADB', []),
};

await test('actions', async (suite) => {
    let count = 0;
    try {
        for (const [name, database] of Object.entries(databases)) {
            assert.ok(database || process.env.ROWQ_REQUIRE !== 'all', `there is no ${name}`);
            const scenarios = { ...actionScenarios, ...(name === 'sqlite' && displayScenarios) };
            for (const [title, scenario] of Object.entries(scenarios)) {
                await suite.test(`${title} (${name})`, { skip: !database }, async () => {
                    const context = await setUp(`jobs_${process.pid}_${++count}`, database);
                    await scenario(context).finally(() => context.page.close().then(stopChildren));
                    assert.deepEqual(context.page.problems, []);
                });
            }
        }
    } finally {
        await browser.close();
    }
});
