/**
 * Immutable collections whose versions share most of their memory, so that a change to one of 10,000 groups does not
 * copy the others.
 */

/** A linked list; undefined is the empty one. */
export type List<A> = { readonly first: A; readonly rest: List<A> } | undefined

/** The items as a list, in their order. */
export const listOf = <A>(items: ReadonlyArray<A>): List<A> =>
  items.reduceRight<List<A>>((rest, first) => ({ first, rest }), undefined)

/** The map with this entry, in the order that `Map.set` would give. The first change to a plain `Map` copies it. */
export const mapWith = <K, V>(map: ReadonlyMap<K, V>, key: K, value: V): ReadonlyMap<K, V> =>
  (isChunked(map) ? map : chunked(map)).with(key, value)

const isChunked = <K, V>(map: ReadonlyMap<K, V>): map is ChunkedMap<K, V> => map instanceof ChunkedMap

const chunkSize = 128

const chunked = <K, V>(map: ReadonlyMap<K, V>): ChunkedMap<K, V> => {
  const entries = [...map]
  const chunks = Array.from({ length: Math.ceil(entries.length / chunkSize) }, (_, chunk) =>
    entries.slice(chunk * chunkSize, (chunk + 1) * chunkSize)
  )
  return new ChunkedMap(new Map(entries.map(([key], position) => [key, position])), chunks, entries.length)
}

/** Keeps its entries in chunks. A change copies one chunk and the list of chunks. */
class ChunkedMap<K, V> implements ReadonlyMap<K, V> {
  /** Shared by all versions, and only ever added to. Positions from `size` on belong to later versions. */
  readonly #positions: Map<K, number>
  readonly #chunks: ReadonlyArray<ReadonlyArray<[K, V]>>
  readonly size: number

  constructor(positions: Map<K, number>, chunks: ReadonlyArray<ReadonlyArray<[K, V]>>, size: number) {
    this.#positions = positions
    this.#chunks = chunks
    this.size = size
  }

  with(key: K, value: V): ChunkedMap<K, V> {
    const position = Math.min(this.#positions.get(key) ?? this.size, this.size)
    if (position === this.size) {
      // Another version has taken the next position.
      if (this.#positions.size > this.size) return chunked(this).with(key, value)
      this.#positions.set(key, position)
    }
    const at = Math.floor(position / chunkSize)
    const chunks = this.#chunks.slice()
    const chunk = this.#chunks[at]?.slice() ?? []
    chunk[position % chunkSize] = [key, value]
    chunks[at] = chunk
    return new ChunkedMap(this.#positions, chunks, Math.max(this.size, position + 1))
  }

  get(key: K): V | undefined {
    const position = this.#positions.get(key) ?? this.size
    return this.#chunks[Math.floor(position / chunkSize)]?.[position % chunkSize]?.[1]
  }

  has(key: K): boolean {
    return (this.#positions.get(key) ?? this.size) < this.size
  }

  *entries(): MapIterator<[K, V]> {
    for (const chunk of this.#chunks) yield* chunk
  }

  *keys(): MapIterator<K> {
    for (const chunk of this.#chunks) for (const [key] of chunk) yield key
  }

  *values(): MapIterator<V> {
    for (const chunk of this.#chunks) for (const [, value] of chunk) yield value
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries()
  }

  forEach(visit: (value: V, key: K, map: ReadonlyMap<K, V>) => void): void {
    for (const [key, value] of this) visit(value, key, this)
  }
}
