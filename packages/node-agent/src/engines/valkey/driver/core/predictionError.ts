/** How accurately the effect of a move was predicted: the load of the moved slots, before and after. */

/** The part of all load that some slots carry, by dimension. */
export type LoadShares = ReadonlyArray<number>

/**
 * The part of all load that the slots carry. `load` has a row for each slot; a dimension without load has no parts, and
 * reads as 0.
 */
export const sharesOf = (load: Float64Array, dimensions: number, slots: ReadonlyArray<number>): LoadShares =>
  Array.from({ length: dimensions }, (_, dimension) => {
    let all = 0
    let some = 0
    for (let index = dimension; index < load.length; index += dimensions) all += load[index] ?? 0
    for (const slot of slots) some += load[slot * dimensions + dimension] ?? 0
    return all === 0 ? 0 : some / all
  })

/**
 * By which part the slots carry more (or, below 0, less) than was expected of them. Parts of all load are compared, so
 * that a busier hour is no error. Undefined where nothing was expected.
 */
export const predictionErrors = (expected: LoadShares, brought: LoadShares): ReadonlyArray<number | undefined> =>
  expected.map((share, dimension) => (share === 0 ? undefined : (brought[dimension] ?? 0) / share - 1))
