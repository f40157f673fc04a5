/** Whether the processes that stay can take over the shards of a node, and its standby copies. */

interface Process {
  readonly node: string
  readonly condition: string
  readonly capacity: number
  readonly shards: number
  readonly copies?: { readonly warm: number; readonly behind: number }
}

/** The shards of one name. */
export interface Kind {
  readonly name: string
  readonly processes: ReadonlyArray<Process>
  /** Absent where shards have no state. */
  readonly copies?: { readonly standbys: number }
}

/** The node that leaves, and those that may take work. */
export interface Departure {
  readonly node: string
  readonly takers: ReadonlyArray<string>
  /** Shards may be left with fewer standbys than they want. */
  readonly allowsFewer: boolean
}

/** One blocker for each kind that has too few other processes. */
export const shardBlockers = (kinds: ReadonlyArray<Kind>, { allowsFewer, node, takers }: Departure) =>
  kinds.flatMap(({ copies, name, processes }) => {
    const own = processes.filter((process) => process.node === node)
    const hosts = takers.filter((taker) => processes.some((one) => one.node === taker && one.capacity > 0))
    const hasShards = own.some(({ shards }) => shards > 0)
    if (hasShards && hosts.length === 0)
      return [{ problem: `no other process can run the shards of ${name}`, remedy: "start one, or undrain one" }]
    const wanted = 1 + (copies?.standbys ?? 0)
    if (allowsFewer || hosts.length >= wanted || !own.some(hasLoadedCopies)) return []
    return [
      {
        problem: `the shards of ${name} would keep ${hosts.length} of their ${wanted} copies`,
        remedy: "start another process, undrain one, or add --allow-fewer"
      }
    ]
  })

/**
 * Names of the kinds in which the node still keeps a copy. A draining process drops each copy once enough others are
 * warm. A drain stops waiting for that after `warmUp`; a decommission must not, as the copy is then gone for good.
 */
export const kindsWithCopies = (kinds: ReadonlyArray<Kind>, { allowsFewer, node }: Departure) =>
  kinds
    .filter(({ processes }) => !allowsFewer && processes.some((one) => one.node === node && hasLoadedCopies(one)))
    .map(({ name }) => name)

/** The copies of an unreachable process are lost already. */
const hasLoadedCopies = ({ condition, copies }: Process): boolean =>
  condition !== "suspect" && (copies?.warm ?? 0) + (copies?.behind ?? 0) > 0
