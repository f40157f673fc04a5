/** Who replicates whom, and who owns how many slots, out of `CLUSTER NODES`. */

/** One line of it. */
export interface Role {
  /** Undefined for a primary. */
  readonly primaryId: string | undefined
  readonly slots: number
}

/** The roles by the servers' ids. */
export const readRoles = (clusterNodes: string): ReadonlyMap<string, Role> =>
  new Map(
    clusterNodes
      .trim()
      .split("\n")
      .map((line) => {
        const words = line.trim().split(" ")
        const [id = "", , , primary = "-"] = words
        const slots = words.slice(8).reduce((sum, word) => sum + slotsIn(word), 0)
        return [id, { primaryId: primary === "-" ? undefined : primary, slots }]
      })
  )

/** `5`, `0-99`, or in brackets a slot that is on its way, which counts where it is owned. */
const slotsIn = (word: string): number => {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(word) ?? []
  return first === undefined ? 0 : Number(last) - Number(first) + 1
}
