/** Nodes whose database differs from the others'. rqlite goes on when SQLite fails to apply an entry, and never compares its nodes. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView, RunningMember } from "../../raft/core/clusterView.ts"
import { listed, namesOf, reconciling, replacing } from "../../raft/core/raftReading.ts"
import type { RqliteState } from "../RqliteSurvey.ts"

type View = ClusterView<RqliteState>
type Member = RunningMember<RqliteState>

const fails = "a write can succeed on one node and fail on another"

/** The findings about data that differs, and about settings that will make it differ. */
export const divergenceFindings = (view: View): ReadonlyArray<Finding> => {
  const differing = settings(view)
  const odd = new Set(differing.flatMap(({ members, summary }) => (summary.endsWith(fails) ? members : [])))
  // A node that accepts what the others rightly refuse is the one at fault.
  const failing = failedWrites(view).filter(
    ({ members }) => odd.size === 0 || members.some((name) => odd.has(name))
  )
  return [...(failing.length > 0 ? failing : sizeFindings(view)), ...differing]
}

/** Looks that it takes to see errors rise twice. */
const looksMin = 4

/** Whether more answers are needed to tell a difference from answers that were given at different times. */
export const mayDiverge = (view: View): boolean => {
  const current = currentOf(view)
  const looks = Math.min(...current.map(({ last }) => last.looks.count))
  const errors = new Set(current.flatMap(({ last }) => last.counters?.statementErrors ?? []))
  return (errors.size > 1 && looks < looksMin) || (looks < 2 && oddSizes(current).length > 0)
}

const currentOf = ({ running }: View) =>
  running.filter(({ last, state }) => state === "current" && last.health !== undefined)

const errorsOf = ({ counters }: RqliteState) => counters?.statementErrors

/** A bad statement fails on every node. One that fails on a single node shows a fault of that node. */
const failedWrites = (view: View): ReadonlyArray<Finding> => {
  const current = currentOf(view).filter(({ first, last }) => first !== last && last.counters !== undefined)
  return current.flatMap(({ first, id, last, name }) => {
    const isFailingNow =
      last.looks.withNewErrors >= 2 && current.some((other) => errorsOf(other.first) === errorsOf(other.last))
    const hasFailed = current.some(
      ({ last: { counters } }) =>
        counters?.ranWholeLog === true && counters.statementErrors < (errorsOf(first) ?? 0)
    )
    if (!isFailingNow && !hasFailed) return []
    return {
      code: "rqlite.writesFailed",
      impairs: "copy",
      level: isFailingNow && id === view.leader?.id ? "outage" : "problem",
      members: [name],
      summary: `${name} has failed to apply writes that other nodes applied, so its data differs`,
      remedy: `check its disk, and that nothing else writes to its SQLite file; ${replacing(view, [name])}`
    }
  })
}

/** Each node runs ANALYZE by itself, which adds a few pages. */
const pagesTolerated = 8

/** The smaller side, if nodes at one position of the log use different numbers of pages. Each node runs VACUUM at its own time. */
const oddSizes = (members: ReadonlyArray<Member>): ReadonlyArray<Member> => {
  const pagesOf = ({ last }: Member) => last.health?.database?.usedPages ?? 0
  const compared = members.filter((member) => pagesOf(member) > 0 && member.last.health?.vacuums === false)
  if (new Set(compared.map(({ last }) => last.log?.applied)).size > 1) return []
  const sizes = compared.map(pagesOf).toSorted((a, b) => a - b)
  const median = sizes[Math.floor(sizes.length / 2)] ?? 0
  return compared.filter((member) => Math.abs(pagesOf(member) - median) > pagesTolerated + median / 100)
}

const sizeFindings = (view: View): ReadonlyArray<Finding> => {
  // A status is not read atomically, so only nodes at rest can be compared.
  const resting = currentOf(view).filter(
    ({ first, last }) => first !== last && first.log?.applied === last.log?.applied
  )
  const odd = oddSizes(resting)
  if (odd.length === 0) return []
  const others = resting.filter((member) => !odd.includes(member))
  return [
    {
      code: "rqlite.diverged",
      impairs: "copy",
      level: "problem",
      members: namesOf(odd),
      summary: `the data of ${listed(namesOf(odd))} differs from that of ${listed(namesOf(others))}: the same log has led to databases of different sizes`,
      remedy: `compare them by queries with level=none; ${reconciling(view, namesOf(odd))}`
    }
  ]
}

const settings = ({ running }: View): ReadonlyArray<Finding> => {
  const values: ReadonlyArray<readonly [string, string, (state: RqliteState) => unknown]> = [
    [
      "setting for foreign keys (-fk, or a client's PRAGMA until a restart)",
      fails,
      ({ health }) => health?.database && `${health.hasForeignKeys} ${health.database.foreignKeys}`
    ],
    [
      "set of loaded extensions (-extensions-path)",
      fails,
      ({ health }) => health?.database?.extensions.toSorted().join()
    ],
    [
      "use of -auth",
      "some nodes serve clients without a login",
      ({ counters }) => counters?.flags && "auth" in counters.flags
    ],
    ["TLS setting (-node-cert)", "they cannot connect to each other", ({ health }) => health?.hasPeerTls]
  ]
  return values.flatMap(([flag, effect, valueOf]) => {
    const known = running.filter(({ last }) => valueOf(last) !== undefined)
    const [usual = [], ...others] = [...Map.groupBy(known, ({ last }) => valueOf(last)).values()].toSorted(
      (a, b) => b.length - a.length
    )
    const members = namesOf(others.flat())
    if (members.length === 0) return []
    return {
      code: "rqlite.settingsDiffer",
      level: "problem",
      members,
      summary: `the ${flag} is not the same on ${listed(members)} as on ${listed(namesOf(usual))}, so ${effect}`,
      remedy: `restart ${listed(members)} with the flags and files of ${listed(namesOf(usual))}, or the reverse`
    }
  })
}
