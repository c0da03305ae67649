// Tests the dashboard as an operator uses it. The tests share one page and run in order.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
    audit, checkLayout, openPage, pageAt, rowq, run, startBrowser, startDashboard, startRowq,
    stopChildren, writeFile,
} from './support.js';

const markup = '<img src=x onerror="window.injected=1"></td><script>window.injected=1</script>';
const token = 'correct-horse-battery-staple';

// Jobs 1 to 4 die with their payload as the error, and job 5 runs until the tests end.
rowq(['init']);
rowq(['push', '--queue', 'mail', '--lines'], 'mailbox full\nmailbox full\nmailbox full\n');
rowq(['push', '--queue', markup, '--kind', markup, markup]);
for (const queue of ['mail', markup]) {
    rowq(['work', '--queue', queue, '--drain', '--max-attempts', '1', '--exec', 'cat >&2; exit 1']);
}
rowq(['push', '--queue', 'reports', '--kind', 'report',
    '{"account": 9007199254740993, "pages": [1, 2], "x": {}}']);
rowq(['push', '--queue', 'later', '--delay', '1h', '--lines'],
    Array.from({ length: 30 }, (_, index) => `reminder ${index}\n`).join(''));
startRowq(['work', '--grace', '0s', '--config', writeFile('reports.toml', `
    [[subscription]]
    queue = "reports"
    workers = 2
    [[subscription.kind]]
    name = "report"
    exec = "sleep 600"
    [[subscription]]
    queue = "backups"
    workers = 3
    exec = "true"`)]);

const browser = await startBrowser();
const page = await openPage(browser, { username: 'anyone', password: token });
const home = await startDashboard(['--path-prefix', '/ops/rowq'], { ROWQ_UI_TOKEN: token });

const link = (name) => page.getByRole('link', { name, exact: true });
const button = (name) => page.getByRole('button', { name, exact: true });
const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const heading = (name) => page.getByRole('heading', { name, exact: true }).waitFor();
const jobs = (...args) =>
    rowq(['ls', '--json', ...args]).split('\n').filter(Boolean).map(JSON.parse);

async function openSection(name) {
    await page.getByRole('navigation', { name: 'Pages' }).getByText(name, { exact: true }).click();
    await heading(name);
}

async function openJob(id) {
    await page.getByLabel('Job id').fill(id);
    await page.keyboard.press('Enter');
    await page.locator('h1', { hasText: `Job ${id}` }).waitFor();
}

const scenarios = {
    async 'every page is accessible and shows markup as text'() {
        await page.goto(home);
        await heading('Queues');
        assert.equal(await page.locator('canvas').count(), 3);
        const check = async (name, text) => {
            await see(text);
            assert.equal(await page.locator('main img, main script').count(), 0);
            await audit(page, name);
        };
        await see(/checked .*(ago|now)/);
        await check('queues', markup);
        await openSection('Jobs');
        await page.locator('.tabs a', { hasText: 'Dead' }).click();
        await button('Redrive all…').waitFor();
        await check('jobs', markup);
        await openJob('4');
        await check('job', markup);
        await openSection('Errors');
        await check('errors', markup);
        await page.getByRole('button', { name: /^Delete the jobs .*<img/ }).click();
        await check('dialog', 'Delete 1 job?');
        await page.keyboard.press('Escape');
        rowq(['schedule', 'add', markup, '--kind', 'report',
            '--cron', '@yearly', '--time-zone', 'Europe/Berlin', 'x']);
        await openSection('Schedules');
        await page.getByRole('button', { name: /^Pause schedule/ }).click();
        await page.getByRole('button', { name: /^Resume schedule/ }).waitFor();
        await check('schedules', markup);
        await openSection('Workers');
        await check('workers', '1 process, with 1 of 5 workers busy');
        assert.equal(await page.locator('tbody tr').count(), 1);
        rowq(['pause', '--queue', markup]);
        await openSection('Doctor');
        await check('doctor', markup);
        rowq(['resume']);
        assert.equal(await page.evaluate('window.injected'), undefined);
        assert.equal(jobs('--state', 'dead').length, 4);
    },

    async 'the doctor runs when the front page opens and on request, but not at each refresh'() {
        const requests = [];
        const record = (request) => requests.push(request.url());
        const checks = () => requests.filter((url) => url.endsWith('/api/doctor')).length;
        const verdict = page.locator('.verdict');
        page.on('request', record);
        await openSection('Queues');
        await verdict.getByText('All is well').waitFor();
        assert.deepEqual(await page.locator('.tile .dot').allTextContents(),
            ['Running', 'Scheduled', 'Dead']);
        const id = rowq(['push', '--queue', 'orphans', 'x']).trim();
        run('sqlite3', ['-cmd', '.timeout 60000', 'rowq.db',
            `UPDATE rowq_jobs SET retry_after = '2020-01-01 00:00:00.000000' WHERE id = ${id}`]);
        await verdict.getByText('orphans: jobs are due, but the queue has no worker').waitFor();
        await verdict.getByText(/checked \d+ s ago/).waitFor();
        assert.equal(checks(), 1);
        await button('Check again').click();
        await verdict.getByRole('listitem').filter({ hasText: 'orphans', hasNotText: 'has no worker' })
            .waitFor();
        assert.equal(checks(), 2);
        page.off('request', record);
        rowq(['delete', id]);
    },

    async 'an operator finds a dead job, reads its error and redrives it'() {
        await openSection('Errors');
        await link('exit status 1: mailbox full').click();
        await see('3 jobs on this page');
        await link('2').click();
        const section = (title) => page.locator('section', { hasText: title });
        await section('Runs').getByText('exit status 1: mailbox full').waitFor();
        await section('Why is this job not running?').getByRole('listitem').first().waitFor();
        await button('Redrive').click();
        await page.locator('h1 .badge', { hasText: 'due' }).waitFor();
        assert.deepEqual(jobs('--state', 'due', '--queue', 'mail').map(({ id }) => id), [2]);

        await openSection('Errors');
        await page.getByRole('button', { name: /^Redrive the jobs .*mailbox full/ }).click();
        await button('Redrive 2 jobs').click();
        await see('Redrove 2 jobs');
        assert.deepEqual(jobs('--state', 'dead').map(({ id }) => id), [4]);
    },

    async 'the keyboard pauses and resumes a queue'() {
        const isPaused = () => /"paused":true/.test(rowq(['stats', '--json']));
        await page.keyboard.type('gq');
        await button('Pause mail').press('Enter');
        await button('Resume mail').waitFor();
        assert.ok(isPaused());
        await page.keyboard.press('Enter'); // the button has kept the focus
        await button('Pause mail').waitFor();
        assert.ok(!isPaused());
    },

    async 'a limit is set and deleted in dialogs'() {
        await button('Set a limit').click();
        await page.getByRole('textbox', { name: 'Queue' }).fill('mail');
        await page.getByRole('textbox', { name: 'Rate' }).fill('600/m');
        await button('Set limit').click();
        await page.getByRole('row', { name: /^mail .* 600\/m/ }).getByRole('link').first().click();
        await button('Delete the limit of mail').click();
        assert.match(rowq(['limit', '--json']), /"rate":"600\/m"/);
        await button('Delete').click();
        await see('Deleted the limit');
        assert.equal(rowq(['limit', '--json']), '');
    },

    async 'filters and pages have URLs, and live updates keep typed text'() {
        await page.goto(`${home}jobs?state=scheduled&queue=later`);
        await link('Next page').click();
        await see('5 jobs on this page');
        await page.keyboard.type('/reminder');
        rowq(['push', '--queue', 'later', '--delay', '2h', 'reminder 299']);
        await see('6 jobs on this page');
        await page.keyboard.type(' 29\n');
        await see('2 jobs on this page');
        assert.equal(page.url(), `${home}jobs?state=scheduled&queue=later&search=reminder+29`);
        await page.goBack();
        await see('6 jobs on this page');
    },

    async 'retrying all jobs of a kind leaves scheduled jobs and other kinds alone'() {
        for (const kind of ['welcome', 'receipt']) {
            rowq(['push', '--queue', 'later', '--kind', kind, '--delay', '1h', '--lines'], 'a\nb\n');
        }
        run('sqlite3', ['-cmd', '.timeout 60000', 'rowq.db',
            "UPDATE rowq_jobs SET attempt = 2 WHERE payload = 'a'"]);
        await openSection('Queues');
        await link('later').click();
        await link('welcome').waitFor();
        await audit(page, 'kinds');
        await link('receipt').click();
        await heading('Jobs');
        await page.locator('.tabs a', { hasText: 'Retrying' }).click();
        await see('1 job on this page');
        await page.getByRole('combobox', { name: 'Kind' }).selectOption('welcome');
        await link('welcome').waitFor();
        await audit(page, 'retrying');
        await button('Retry all now…').click();
        await button('Retry 1 job').click();
        await see('Retried 1 job');
        assert.deepEqual(jobs('--kind', 'welcome').map(({ state }) => state), ['due', 'scheduled']);
    },

    async 'a running job keeps its large numbers, and can be cancelled'() {
        await openJob('5');
        await page.locator('pre', { hasText: '"account": 9007199254740993,' }).first().waitFor();
        await button('Cancel').click();
        await button('Cancel job').click();
        await page.locator('h1 .badge', { hasText: 'cancelled' }).waitFor();
    },

    async 'failures are grouped by cause, and counted by queue and kind'() {
        const push = (kind, names) => rowq(['push', '--queue', 'shop', '--kind', kind, '--lines'],
            names.map((name) => `{"email":"${name}@example.org","plan":"pro"}\n`).join(''));
        push('invoice', ['ada', 'bob', 'cy', 'dee', 'eve']);
        push('export', ['ok', 'fay']);
        writeFile('job.cjs', `const { email } = JSON.parse(require('fs').readFileSync(0));
            if (!email.startsWith('ok')) throw new RangeError('no mailbox for ' + email);`);
        rowq(['work', '--queue', 'shop', '--drain', '--max-attempts', '1', '--exec', 'node job.cjs']);
        run('sqlite3', ['-cmd', '.timeout 60000', 'rowq.db', `UPDATE rowq_jobs SET failed_at = NULL,
            attempt = 2, retry_after = '2100-01-01 00:00:00.000000' WHERE payload LIKE '%eve@%'`]);
        await page.goto(`${home}?queue=shop`);
        const runs = page.getByRole('table', { name: 'Runs' });
        await runs.getByRole('row', { name: /export 2 1 50% [\d.]+ m?s/ }).waitFor();
        await audit(page, 'runs');
        await link('85.7%').click();
        const group = page.getByRole('row', { name: /^RangeError: no mailbox .* invoice .* 4 1 / });
        await group.waitFor();
        assert.equal(await page.locator('tbody tr').count(), 2);
        await audit(page, 'error-groups');
        await group.getByRole('button', { name: /^Retry/ }).click();
        await button('Retry 1 job').click();
        await see('Retried 1 job');
        await page.getByRole('row', { name: /invoice .* 4 – / }).getByRole('link').first().click();
        await see('4 jobs on this page');
    },

    async 'a selection survives live updates, and actions change only the selected jobs'() {
        const dead = () => jobs('--state', 'dead', '--kind', 'invoice').map(({ id }) => id);
        const ids = dead().reverse(); // the page lists the highest ids first
        await page.getByLabel(`Select job ${ids[0]}`).check();
        await page.keyboard.type('jxjx');
        await button('Redrive 3 selected…').waitFor();
        rowq(['delete', String(ids[2])]);
        await see('3 jobs on this page');
        await audit(page, 'selection');
        await button('Redrive 2 selected…').click();
        await button('Redrive 2 jobs').click();
        await see('1 job on this page');
        assert.deepEqual(dead(), [ids[3]]);
        await page.getByLabel('Select all on this page').check();
        await button('Delete 1 selected…').click();
        await button('Delete 1 job').click();
        await heading('No job matches');
        assert.equal(jobs('--queue', 'shop').length, 4);
    },

    async 'an operator finds an email that was sent, reads its log and pushes it again'() {
        const queue = ['--queue', 'outbox'];
        const id = rowq(['push', ...queue, '--kind', 'email', '{"email":"grace@example.org"}']).trim();
        writeFile('send.sh', `echo 'connecting to ${markup}'
            [ $ROWQ_ATTEMPT = 2 ] || { echo 'connection refused' >&2; exit 1; }
            printf '\\033[1;32m250 OK\\033[0m: queued as 4F2A\\n'`);
        rowq(['work', ...queue, '--drain', '--backoff', '10ms..10ms', '--exec', 'sh send.sh']);
        await page.goto(`${home}jobs?search=grace@`);
        await link('the history').click();
        await see('2 runs on this page');
        await audit(page, 'history');
        await page.getByLabel('Until').fill('2020-01-01T00:00');
        await button('Search').click();
        await heading('No run matches');
        await see('The history goes back to');
        await page.getByLabel('Outcome').selectOption('succeeded');
        await link('Any time').click();
        await see('1 run on this page');
        await link('email').click();
        await see('50% of 2 runs');
        assert.equal(await page.locator('canvas').count(), 3);
        await audit(page, 'kind');
        await link(id).first().click();
        await page.locator('h1 .badge', { hasText: 'done' }).waitFor();
        const [second, first] = await page.locator('.timeline li').allTextContents();
        assert.match(second, /Attempt 2succeeded.*ran .*<img.*\n250 OK: queued as 4F2A/s);
        assert.match(first, /Attempt 1failed.*connection refused/s);
        await audit(page, 'finished-job');
        await button('Push again').click();
        await button('Push new job').click();
        await page.locator('h1 .badge', { hasText: 'due' }).waitFor();
        assert.equal(jobs('--kind', 'email', '--search', 'grace@').length, 1);
        page.problems = page.problems.filter((text) => !text.includes('status of 404'));
    },

    async 'a search goes on until it has a page, shows its progress and can be stopped'() {
        // Whether the server pauses depends on its speed, so the test makes up the pauses.
        let pauses = Infinity;
        await page.route('**/api/jobs?*', (route) => (pauses-- > 0
            ? route.fulfill({ json: { jobs: [], next_cursor: 'x', searched_rows: 20_000 } })
            : route.continue({ url: `${home}api/jobs?search=grace@` })));
        await page.goto(`${home}jobs?search=grace@`);
        await see(/Searched [\d,]+0,000 jobs/);
        await button('Stop').click();
        await heading('No match so far');
        pauses = 13;
        await link('Next page').click();
        await see('1 job on this page');
        assert.equal(await button('Stop').count(), 0);
        await page.unrouteAll();
    },

    async 'a million jobs and long names fit a desktop and a phone'() {
        const db = ['--db', 'sqlite:large.db'];
        const long = 'customer_notifications_europe_west_high_priority';
        rowq(['init', ...db]);
        rowq(['limit', ...db, '--queue', 'imports', '--concurrency', '1000', '--rate', '50000/m']);
        // The first 30,000 jobs are dead, the next 30,000 scheduled or retrying, and all others due.
        run('sqlite3', ['large.db', `PRAGMA synchronous = OFF;
            INSERT INTO rowq_jobs (id, queue, kind, attempt, retry_after, failed_at, created_at, payload)
            SELECT 1000000000 + value,
                iif(value > 60000 OR value % 3 = 0, 'imports', iif(value % 3 = 1, '${long}', 'mail')),
                iif(value <= 60000, 'Billing::SendMonthlyStatementJob', NULL),
                iif(value <= 60000, 1 + value % 2, 1),
                iif(value BETWEEN 30001 AND 60000, '2100-01-01 00:00:00.000000', past),
                iif(value <= 30000, past, NULL), past, '{}'
            FROM generate_series(1, 1000000),
                (SELECT strftime('%Y-%m-%d %H:%M:%f000', 'now', '-156 seconds') AS past LIMIT 1)`]);
        await page.goto(await startDashboard(db));
        await page.locator('.verdict li').first().waitFor();
        await page.locator('.tile', { hasText: /Due~9\d0,000/ }).waitFor();
        const check = async (name) => {
            await checkLayout(page, `large-${name}`);
            assert.equal(await page.getByText('0+', { exact: true }).count(), 0, name);
        };
        await check('queues');
        await page.setViewportSize({ width: 375, height: 800 });
        assert.ok(await page.evaluate('document.body.scrollHeight') < 2500);
        await page.locator('.verdict').getByRole('link', { name: 'imports' }).click();
        await heading('Queue imports');
        await check('queue');
        await openSection('Jobs');
        await check('jobs');
        await page.locator('.tabs a', { hasText: 'Dead' }).click();
        await page.getByRole('columnheader', { name: 'Died' }).waitFor();
        assert.deepEqual((await page.locator('a.id').allTextContents()).slice(0, 3),
            ['1000030000', '1000029999', '1000029998']);
        await check('dead');
        for (const name of ['Errors', 'Doctor']) {
            await openSection(name);
            await check(name.toLowerCase());
        }
    },

    async 'redacted values appear on no page'() {
        await page.goto(pageAt(await startDashboard(['--redact', 'email']), 'errors?queue=shop'));
        const check = async (name, text) => {
            await see(text);
            assert.doesNotMatch(await page.content(), /example\.org/);
            await audit(page, name);
        };
        await link('RangeError: [redacted]').click();
        await check('redacted-jobs', '{"email":"[redacted]","plan":"pro"}');
        assert.equal(await page.getByRole('searchbox').count(), 0);
        await page.locator('a.id').click();
        await check('redacted-job', 'RangeError: [redacted]');
        await openSection('History');
        await see('"plan":"pro"');
        assert.doesNotMatch(await page.content(), /example\.org/);
        assert.equal(await page.getByRole('searchbox').count(), 0);
        await openSection('Doctor');
        await check('redacted-doctor', 'redacts payload fields');
    },

    async 'a workflow shows its graph, steps, progress and result, and its group is cancelled'() {
        const db = ['--db', 'sqlite:flow.db'];
        const push = (kind, ...args) => rowq(['push', ...db, '--kind', kind, ...args, '{}']);
        rowq(['init', ...db]);
        push('split', '--result');
        for (const kind of ['convert', 'review', 'encode', 'scan']) {
            push(kind, '--after', '1', '--job-group', 'import');
        }
        push('publish', '--after-job-group', 'import', '--after', '1');
        rowq(['job-group', 'close', 'import', ...db]);
        rowq(['job-group', 'open', markup, ...db]);
        writeFile('flow.sh', `set -e
            "$ROWQ" step fetch -- echo '{"owner": "ada@example.org"}'
            case $ROWQ_KIND in
                review) "$ROWQ" job sleep settle 0s
                    "$ROWQ" job wait-for-event approved:ada@example.org --timeout 3d ;;
                encode) "$ROWQ" job progress 40% 'video of ada@example.org'; sleep 600 ;;
                scan) exit 65 ;;
                parent) "$ROWQ" job wait-for-jobs 7 ;;
            esac`);
        startRowq(['work', ...db, '--workers', '2', '--grace', '0s', '--exec', 'sh flow.sh']);
        const node = (name) => page.locator('a.node', { hasText: name });
        const tour = async (options, check) => {
            await page.goto(pageAt(await startDashboard([...db, ...options]), 'job?id=4'));
            await check('progress', '40%');
            await node(/job 3\s*waiting/).click();
            await check('steps', 'times out in 3 d');
            await node(/job 1\s*done/).click();
            await check('result', 'has left the table');
        };
        await tour(['--redact', 'email'], async (_, text) => {
            await see(text);
            assert.doesNotMatch(await page.content(), /example\.org/);
        });
        const trusting = await startDashboard([...db, '--redact', 'email', '--show-errors'],
            { ROWQ_UI_TOKEN: token });
        for (const path of ['job?id=4', 'workers', 'job/workflow?id=1']) {
            const response = await page.request.get(`${trusting}api/${path}`);
            assert.ok(response.ok());
            assert.doesNotMatch(await response.text(), /owner|video/);
        }
        await tour([], async (name, text) => {
            await see(text);
            assert.doesNotMatch(await page.content(), /2200-/);
            await audit(page, `workflow-${name}`);
        });
        await see('"ada@example.org"');
        await openSection('Job groups');
        await see('2 of 4 ended');
        await see(markup);
        await audit(page, 'workflow-groups');
        await link('import').click();
        await button('Cancel group import').click();
        await button('Cancel group').click();
        await see('4 of 4 ended');
        await node(/job 6\s*dead/).waitFor();
        await audit(page, 'workflow-group');
        await node('job 6').click();
        await see('its parent, job group import, is cancelled');

        const dashboard = await startDashboard(db, { ROWQ_UI_TOKEN: token });
        await page.goto(`${dashboard}job?id=5`);
        await button('Redrive from here: fetch').waitFor();
        await audit(page, 'workflow-repairs');
        await button('Remove from group').click();
        await button('Remove job').click();
        await see('The job has left its group.');
        await button('Redrive from here: fetch').click();
        await see('The job forgets 1 step');
        await button('Redrive job').click();
        await see('The job was redriven.');
        push('child', '--result', '--delay', '1h');
        push('parent');
        await page.goto(`${dashboard}job?id=8`);
        await button('Cancel with children').click();
        await button('Cancel all').click();
        await see('Cancelled 2 jobs.');
        page.problems = page.problems.filter((text) => !text.includes('status of 404'));
    },

    async 'an outage is shown and ends by itself, on a read-only table without control tables'() {
        const sql = (statement) => run('sqlite3', ['plain.db', statement]);
        sql('CREATE TABLE rowq_jobs (id INTEGER PRIMARY KEY, queue TEXT, priority INTEGER, ' +
            'retry_after TEXT, attempt INTEGER, headers TEXT, payload TEXT)');
        // Connecting fails until the table `gate` exists.
        await page.goto(await startDashboard(
            ['--db', 'sqlite:plain.db', '--read-only', '--on-connect', 'SELECT * FROM gate']));
        await heading('The database is unavailable');
        await audit(page, 'outage');
        sql('CREATE TABLE gate (open INTEGER)');
        await heading('No jobs yet');
        await see('need the control tables');
        await audit(page, 'empty');
        page.problems = page.problems.filter((text) => !text.includes('status of 503'));

        rowq(['push', '--db', 'sqlite:plain.db', 'hello']);
        await openJob('1');
        assert.equal(await page.locator('main button').count(), 0);
    },

    async 'a table with text ids and no queue column works too'() {
        const id = '../a/b?c#d &<i>';
        run('sqlite3', ['tasks.db', 'CREATE TABLE tasks (id TEXT PRIMARY KEY, body TEXT)']);
        run('sqlite3', ['tasks.db', `INSERT INTO tasks VALUES ('${id}', 'x')`]);
        const config = writeFile('tasks.toml', '[[table]]\nname = "tasks"\nid = "id"\n');
        const options = ['--db', 'sqlite:tasks.db', '--table', 'tasks', '--config', config];
        rowq(['migrate', ...options]);
        await page.goto(await startDashboard(options));
        await button('Pause all queues').click();
        await button('Pause').click();
        await see('The whole table is paused');
        await openSection('Errors');
        await see('This table has no dead state');
        await openSection('History');
        await see('It is off for this table');
        await openSection('Jobs');
        await link(id).click();
        await button('Delete').click();
        await button('Delete job').click();
        await heading('No jobs');
    },

    async 'each tab stays on the table that was chosen in it'() {
        await page.goto(home);
        await heading('Queues');
        assert.equal(await page.getByRole('combobox', { name: 'Table' }).count(), 0);
        assert.equal(page.url(), home);

        const db = ['--db', 'sqlite:tenants.db'];
        for (const table of ['acme_jobs', 'globex_jobs']) {
            rowq(['init', ...db, '--table', table]);
            rowq(['push', ...db, '--table', table, '--kind', 'mail', `for ${table}`]);
        }
        const config = writeFile('tenants.toml', ['acme_jobs', 'globex_jobs', 'missing_jobs']
            .map((table) => `[[route]]\nname = "${table}"\ntable = "${table}"\n`).join(''));
        const start = await startDashboard([...db, '--config', config, '--path-prefix', '/ops'],
            { ROWQ_UI_TOKEN: token });
        const switcher = page.getByRole('combobox', { name: 'Table' });
        const choose = async (table) => {
            await switcher.selectOption(table);
            await page.waitForURL((url) => url.searchParams.get('table') === table);
        };
        const expectLinksTo = async (table) => {
            const links = await page.locator('header a, main a').evaluateAll((all) =>
                all.map(({ href }) => href));
            assert.deepEqual(links.filter((href) => !href.includes(`table=${table}`)), []);
        };

        await page.goto(`${start}job?id=1`);
        await see('for acme_jobs');
        assert.equal(page.url(), `${start}job?id=1&table=acme_jobs`);
        await choose('globex_jobs');
        await see('for globex_jobs');
        assert.equal(page.url(), `${start}jobs?table=globex_jobs`);
        await page.goBack();
        await see('for acme_jobs');
        assert.equal(await switcher.inputValue(), 'acme_jobs');
        await page.goForward();
        await see('for globex_jobs');
        for (const name of ['History', 'Job groups', 'Errors', 'Schedules', 'Workers', 'Queues']) {
            await openSection(name);
            await expectLinksTo('globex_jobs');
        }
        assert.equal(await page.locator('.top-bar [aria-current=page]').textContent(), 'Queues');
        await audit(page, 'tables');
        for (const path of ['job?id=9', 'job-group?name=x', 'jobs?search=x', 'history?search=x',
            './?queue=default']) {
            await page.goto(`${start}${path}&table=globex_jobs`);
            await page.locator('h1').waitFor();
            await expectLinksTo('globex_jobs');
        }
        await openJob('1');
        await page.reload();
        await see('for globex_jobs');

        const otherTab = await openPage(browser, { username: 'anyone', password: token });
        await otherTab.goto(`${start}job?id=1&table=acme_jobs`);
        await otherTab.getByText('for acme_jobs').first().waitFor();
        await button('Delete').click();
        await button('Delete job').click();
        await heading('No jobs');
        assert.equal(page.url(), `${start}jobs?table=globex_jobs`);
        assert.equal(jobs(...db, '--table', 'acme_jobs').length, 1);
        await otherTab.close();

        await choose('missing_jobs');
        await see('there is no table missing_jobs');
        await page.goto(`${start}jobs?table=typo`);
        await see('acme_jobs, globex_jobs, missing_jobs');
        await audit(page, 'unknown-table');
        await choose('acme_jobs');
        await see('for acme_jobs');
        page.problems = page.problems.filter((problem) => !/status of 40[49]/.test(problem));
    },
};

await test('dashboard', async (suite) => {
    try {
        for (const [name, scenario] of Object.entries(scenarios)) {
            await suite.test(name, async () => {
                await scenario();
                assert.deepEqual(page.problems.splice(0), []);
            });
        }
    } finally {
        await browser.close();
        stopChildren();
    }
});
