// Formats numbers and times for display. An unknown value is shown as a dash.

const UNKNOWN = '–';

// toLocaleString() creates a formatter on each call, which costs more than the rest of a table cell.
const numbers = options => new Intl.NumberFormat('en', options).format;
const dates = options => new Intl.DateTimeFormat('en-GB', options).format;
const twoDigits = numbers({maximumSignificantDigits: 2}),
    threeDigits = numbers({maximumSignificantDigits: 3}),
    whole = numbers({maximumFractionDigits: 0});
const toMinute = dates({hour: '2-digit', minute: '2-digit'}),
    toSecond = dates({hour: '2-digit', minute: '2-digit', second: '2-digit'}),
    day = dates({day: 'numeric', month: 'short'});

const short = value => (value < 1 ? twoDigits : value < 100 ? threeDigits : whole)(value);

export const number = value => (value == null ? UNKNOWN : short(value));
export const count = (value, noun, plural = `${noun}s`) => `${number(value)} ${value === 1 ? noun : plural}`;
export const compact = numbers({notation: 'compact', maximumSignificantDigits: 3});

function scaled(value, units) {
    if (value == null) return UNKNOWN;
    const [size, unit] = units.findLast(([least]) => value >= least) ?? units[0];

    return `${short(value / size)}\u00a0${unit}`;
}

export const bytes = value =>
    scaled(
        value,
        ['B', 'KiB', 'MiB', 'GiB', 'TiB'].map((unit, i) => [1024 ** i, unit]),
    );
export const duration = us =>
    us === 0
        ? '0'
        : scaled(us, [
              [1, 'µs'],
              [1e3, 'ms'],
              [1e6, 's'],
              [60e6, 'min'],
              [3600e6, 'h'],
              [86400e6, 'd'],
          ]);

// For a logarithmic axis: powers of ten are not whole minutes.
export const durationPower = us => (us < 60e6 ? duration(us) : `${compact(us / 1e6)}\u00a0s`);

// For ages, where a fraction would only flicker.
export function roughly(us) {
    if (us == null) return UNKNOWN;
    const [size, unit] = [
        [86400e6, 'd'],
        [3600e6, 'h'],
        [60e6, 'min'],
    ].find(([least]) => us >= 2 * least) ?? [1e6, 's'];

    return `${Math.floor(us / size)}\u00a0${unit}`;
}

// In the user's time zone, with the date unless it is today.
export function time(when, hasSeconds = true) {
    if (when == null) return UNKNOWN;
    const date = new Date(when);
    const clock = (hasSeconds ? toSecond : toMinute)(date);

    return date.toDateString() === new Date().toDateString() ? clock : `${day(date)}, ${clock}`;
}

export const ago = when => `${roughly(1000 * Math.max(0, Date.now() - Date.parse(when)))} ago`;

// The node's messages start in lower case and have no full stop. A message that contains a command gets no full stop.
export function sentence(text) {
    if (!text) return '';
    const begun = /^[a-z]+[ :,]/.test(text) ? text[0].toUpperCase() + text.slice(1) : text;

    return /[.?!]$|linera-/.test(text) ? begun : begun + '.';
}

export const nodes = ids => `${ids.length === 1 ? 'node' : 'nodes'} ${ids.join(', ')}`;
export const sum = values => values.reduce((total, value) => total + (value ?? 0), 0);
