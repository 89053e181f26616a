/** An item is in at most one heap. */
export interface HeapItem {
  /** Its position, which only the heap changes. It is -1 outside the heap. */
  heapIndex: number;
  heapKey: number;
}

/** A binary heap whose first item has the lowest key. Any item can be moved or deleted. */
export class Heap<T extends HeapItem> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  get first(): T | undefined {
    return this.#items[0];
  }

  /** Adds an item, or changes its key. */
  set(item: T, key: number): void {
    item.heapKey = key;
    this.#settle(item, item.heapIndex < 0 ? this.#items.push(item) - 1 : item.heapIndex);
  }

  delete(item: T): void {
    if (item.heapIndex < 0) return;
    const last = this.#items.pop()!;
    if (last !== item) this.#settle(last, item.heapIndex);
    item.heapIndex = -1;
  }

  /** Moves an item up or down from the free position `index`. */
  #settle(item: T, index: number): void {
    const items = this.#items;
    for (;;) {
      let next = (index - 1) >> 1;
      if (index === 0 || items[next]!.heapKey <= item.heapKey) {
        next = 2 * index + 1;
        if (next + 1 < items.length && items[next + 1]!.heapKey < items[next]!.heapKey) next++;
        if (next >= items.length || items[next]!.heapKey >= item.heapKey) break;
      }
      this.#place(items[next]!, index);
      index = next;
    }
    this.#place(item, index);
  }

  #place(item: T, index: number): void {
    this.#items[index] = item;
    item.heapIndex = index;
  }
}
