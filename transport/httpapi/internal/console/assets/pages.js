// A long list as the node gives it: page after page, each from where the one before ended.

/**
 * @template R
 * @typedef {{cursor: string, rows: R[], next: string, total: number}} Page next is empty at the
 *   end; total counts the rows of all pages
 */

/**
 * What was loaded of a list.
 * @template R
 */
export class Pages {
  /** @type {Page<R>[]} */
  pages = [];
  /** @type {R[]} the rows of all pages */
  rows = [];
  total = 0;

  /** @param {(cursor: string) => Promise<Page<R>>} load */
  constructor(load) {
    this.load = load;
  }

  get complete() {
    return this.pages.length > 0 && this.pages[this.pages.length - 1].next === '';
  }

  /** Loads the next page. */
  async more() {
    const last = this.pages[this.pages.length - 1];
    if (last && last.next === '') {
      return;
    }
    const page = await this.load(last?.next ?? '');
    if (last === this.pages[this.pages.length - 1]) { // a refresh may have come in between
      this.pages.push(page);
      this.rows = this.rows.concat(page.rows);
    }
  }

  /**
   * Loads those pages again in which some rows are, so that the cost is that of what is seen.
   * @param {number} first
   * @param {number} last
   */
  async refresh(first, last) {
    const pages = this.pages;
    let [from, start] = [0, 0];
    while (from < pages.length - 1 && start + pages[from].rows.length <= first) {
      start += pages[from].rows.length;
      from++;
    }
    /** @type {Page<R>[]} */
    const fresh = [];
    let [to, end, cursor] = [from, start, pages[from]?.cursor ?? ''];
    do {
      const page = await this.load(cursor);
      fresh.push(page);
      cursor = page.next;
      end += pages[to]?.rows.length ?? 0;
      to++;
    } while (cursor !== '' && to < pages.length && end <= last);
    if (pages !== this.pages) {
      return; // the list was begun anew
    }
    this.total = fresh[0].total;
    // The later pages stay if they still go on where these end.
    const rest = pages[to]?.cursor === cursor ? pages.slice(to) : [];
    this.pages = [...pages.slice(0, from), ...fresh, ...rest];
    this.rows = this.rows.slice(0, start).concat(
      ...fresh.map((page) => page.rows), rest.length > 0 ? this.rows.slice(end) : []);
  }
}
