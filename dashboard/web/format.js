// Formats numbers, counts and times.

let clockSkew = 0;

/** Parses the API's "2026-11-30 15:04:05.123456Z". Returns NaN for other text. */
export const parseTime = (text) => Date.parse(text.replace(' ', 'T').replace(/(\.\d{3})\d+/, '$1'));

/** Makes relative times follow the database's clock instead of the browser's. */
export function setDatabaseTime(text) {
    clockSkew = parseTime(text) - Date.now();
}

export const secondsSince = (text) => (Date.now() + clockSkew - parseTime(text)) / 1000;

export const number = (value) => value.toLocaleString('en-US', { maximumFractionDigits: 1 });

export const plural = (value, noun, nouns = `${noun}s`) =>
    `${number(value)} ${value === 1 ? noun : nouns}`;

export const percent = (fraction) => `${Math.round(100 * fraction)}%`;

export function duration(seconds) {
    if (seconds <= 0) return '0 s';
    if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
    const units = [['d', 86400], ['h', 3600], ['min', 60]];
    const [unit, length] = units.find(([, size]) => seconds >= 2 * size) ?? ['s', 1];
    const value = seconds / length;
    return `${number(value < 10 ? value : Math.round(value))} ${unit}`;
}

/** Returns "10 h 29 min", for a time that someone has chosen. */
export function exactDuration(seconds) {
    let rest = Math.round(seconds * 1000);
    const units = [['d', 86_400_000], ['h', 3_600_000], ['min', 60_000], ['s', 1000], ['ms', 1]];
    return units.flatMap(([unit, size]) => {
        const count = Math.floor(rest / size);
        rest %= size;
        return count > 0 ? `${count} ${unit}` : [];
    }).join(' ');
}

/** Like duration(), for a time that was measured and so cannot be zero. */
export const elapsed = (seconds) => (seconds < 0.001 ? '< 1 ms' : duration(seconds));

/** Returns "2026-11-30 16:04:05" in the browser's time zone. */
export const localTime = (text) => new Date(parseTime(text)).toLocaleString('sv-SE');

export function relativeTime(text) {
    const seconds = Math.trunc(secondsSince(text));
    if (Number.isNaN(seconds)) return text;
    if (seconds === 0) return 'now';
    return seconds > 0 ? `${duration(seconds)} ago` : `in ${duration(-seconds)}`;
}

/**
 * Sums a count over API objects. Returns {value, accuracy}, where `accuracy` is 'at_least',
 * 'estimate' or undefined, or null if one of the objects lacks the count.
 */
export function total(objects, name) {
    if (objects.some((object) => !(name in object))) return null;
    const accuracies = objects.map((object) => object.accuracy?.[name]);
    return {
        value: objects.reduce((sum, object) => sum + object[name], 0),
        accuracy: ['estimate', 'at_least'].find((kind) => accuracies.includes(kind)),
    };
}

/** Returns "12", "10,000+" or "~2,500,000". An estimate has two significant digits. */
export function countText({ value, accuracy }) {
    if (accuracy === 'estimate') return `~${number(Number(value.toPrecision(2)))}`;
    return number(value) + (accuracy === 'at_least' ? '+' : '');
}
