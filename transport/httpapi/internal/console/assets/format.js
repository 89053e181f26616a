// Numbers, times and names as people read them.

const counts = new Intl.NumberFormat('en');
const clockTimes = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const dayTimes = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

/** @param {number} n */
export const count = (n) => counts.format(n);

/**
 * A number with its noun: "1 lock", "2 locks".
 * @param {number} n
 * @param {string} one
 * @param {string} [many]
 */
export const counted = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/**
 * A length of time, as exact as it matters.
 * @param {number} ms
 */
export function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (ms < 1000) {
    return `${Math.max(0, Math.round(ms))} ms`;
  }
  if (seconds < 100) {
    return `${seconds} s`;
  }
  if (minutes < 100) {
    return both(minutes, 'min', seconds % 60, 's');
  }
  if (hours < 48) {
    return both(hours, 'h', minutes % 60, 'min');
  }
  const days = Math.floor(hours / 24);
  return days < 10 ? both(days, 'd', hours % 24, 'h') : `${count(days)} days`;
}

/**
 * Like duration, with tenths of a second up to ten seconds.
 * @param {number} ms
 */
export const preciseDuration = (ms) =>
  (ms >= 1000 && ms < 10_000 ? `${Math.round(ms / 100) / 10}\u00a0s` : duration(ms));

/**
 * @param {number} large
 * @param {string} unit
 * @param {number} rest
 * @param {string} restUnit
 */
const both = (large, unit, rest, restUnit) =>
  `${large} ${unit}${rest === 0 ? '' : ` ${rest} ${restUnit}`}`;

/**
 * A rate or another measurement, with one decimal if it is small.
 * @param {number} n
 */
export const rate = (n) => (n > 0 && n < 0.05 ? '<\u00a00.1' : rounded(n));

/** @param {number} n */
const rounded = (n) => count(n < 10 ? Math.round(10 * n) / 10 : Math.round(n));

/** @param {number} microseconds */
export const latency = (microseconds) => (microseconds < 1e6
  ? `${rate(microseconds / 1e3)} ms` : `${rounded(microseconds / 1e6)} s`);

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, n)) / 10));
  return `${rounded(n / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** @param {number} fraction */
export const percent = (fraction) => `${rate(100 * fraction)}%`;

/**
 * Capitalizes a message and ends it with a period.
 * @param {string} text
 * @param {string} [end] replaces the period
 */
export function sentence(text, end = '.') {
  const whole = text.charAt(0).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(whole) ? whole : whole + end;
}

/** @param {Date} at */
export function timeOfDay(at) {
  const today = at.toDateString() === new Date().toDateString();
  return (today ? clockTimes : dayTimes).format(at);
}

/**
 * A name or another text of a user, with the characters shown that would hide something: control
 * characters, and those that turn the direction of what follows. Joiners stay between characters
 * of other scripts, where they are part of the spelling.
 * @param {string} text
 */
export function plain(text) {
  return text
    .replace(/[\u0000-\u001f]/g, (c) => String.fromCharCode(0x2400 + c.charCodeAt(0)))
    .replace(/[\u007f-\u009f\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g, codePoint)
    .replace(/(?<![^\0-\u052f])[\u200c\u200d]|[\u200c\u200d](?![^\0-\u052f])/g, codePoint);
}

/** @param {string} c */
const codePoint = (c) => `[U+${c.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}]`;

/**
 * Like plain, but never blank.
 * @param {string} name
 */
export const nameText = (name) =>
  (name === '' ? '(empty name)' : name.trim() === '' ? `“${plain(name)}”` : plain(name));

/**
 * A name for a title or a notice, without the middle of a long one.
 * @param {string} name
 */
export function shortName(name) {
  const all = [...nameText(name)];
  return (all.length <= 100 ? all : [...all.slice(0, 60), '…', ...all.slice(-30)]).join('');
}

/**
 * The beginning of a node's id, as long as "coordd status" shows it.
 * @param {string} id
 */
export const shortID = (id) =>
  (/^[0-9a-f]{8}-[0-9a-f-]{27}$/.test(id) ? id.slice(0, 8) : plain(id));

/** @type {Record<string, string>} */
const reasons = {
  released: 'released',
  closed: 'session closed',
  session_ended: 'session expired',
  killed: 'session ended',
  expired: 'expired',
  max_hold: 'maximum hold time reached',
  forced: 'force-unlocked',
  transferred: 'transferred',
  cancelled: 'cancelled',
  deleted: 'deleted',
  overwritten: 'overwritten',
  timeout: 'timed out',
  ended_early: 'client unreachable',
};

/**
 * Why a hold, a wait or a session ended.
 * @param {string} reason
 */
export const reasonText = (reason) => reasons[reason] ?? plain(reason);

/** @param {string[]} numbers of Redis databases */
export const databases = (numbers) =>
  `${numbers.length === 1 ? 'database' : 'databases'} ${numbers.join(', ')}`;
