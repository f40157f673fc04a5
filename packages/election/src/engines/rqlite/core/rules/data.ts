/** Damaged files, and databases that differ between nodes. */
import { fewOf, listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { withWitnesses } from "../../../raft/core/replicaComparison.ts"
import { namesOf, reconciling, replacing } from "../../../raft/core/wording.ts"
import type { RqliteState } from "../../RqliteSurvey.ts"
import { differingComputed, differingData, oddSizes, oddSizesUnderWrites, varyingParts } from "../divergence.ts"
import { currentOf, type RqliteFacts } from "../RqliteFacts.ts"
import { differingSettings } from "../settings.ts"

const reading =
  "`check` reads databases of up to 100 MB, for at most 1.5 s by default, which needs the permission `query`."

const corrupt = rule({
  code: "rqlite.corrupt",
  level: "problem",
  impairs: "copy",
  detect: ({ data = [] }: RqliteFacts) => {
    const members = namesOf(data.filter(({ isDamaged }) => isDamaged === true)).toSorted()
    const witnesses = namesOf(data.filter(({ isDamaged }) => isDamaged === false))
    return members.length === 0 ? [] : [{ members, evidence: { kind: "corrupt" as const, witnesses } }]
  },
  summary: ({ members }) => `the SQLite file of ${listed(members)} is corrupt: it fails PRAGMA quick_check`,
  remedy: ({ members }, facts) =>
    `${members.includes(facts.leader?.name ?? "") ? "the leader serves default reads, so they may fail at every node until another leads; " : ""}check the disk; ${replacing(facts, members)}`,
  page: {
    meaning: "A node's SQLite file is damaged. If that node leads, default reads may fail at every node.",
    seen: `Each node runs \`PRAGMA quick_check\`. rqlite refuses that from 10.11.2 on: a platform's host then checks a copy of the file, and elsewhere only a query that meets the damage shows it. ${reading}`,
    remedy: "Check the node's disk, and replace the node. Keep a copy of its data."
  }
})

const errorsOf = ({ counters }: RqliteState) => counters?.statementErrors

/** A statement that names a row by such a value finds it on only one node, and may break a constraint only there. */
const randomIn = ({ data = [] }: RqliteFacts): string | undefined => data.flatMap(({ random = [] }) => random)[0]

const tolerated = { level: "note", impairs: undefined, atStop: "tolerated", explains: [] } as const

/** A bad statement fails on every node. One that fails on a single node shows a fault of that node. */
const failedWrites = (facts: RqliteFacts): ReadonlyArray<Detection> => {
  const current = currentOf(facts).filter(
    ({ last, millisBetween }) => millisBetween !== undefined && last.counters !== undefined
  )
  // A node that accepts what the others rightly refuse is the one at fault.
  const odd = differingSettings(facts).flatMap((difference) => (difference.harm === "diverges" ? difference.odd : []))
  return current
    .filter(({ name }) => odd.length === 0 || odd.includes(name))
    .flatMap(({ first, id, last, name }) => {
      const passingNow = current.filter(
        (other) => last.looks.withNewErrors >= 2 && errorsOf(other.first) === errorsOf(other.last)
      )
      const havePassed = current.filter(
        ({ last: { counters } }) => counters?.ranWholeLog === true && counters.statementErrors < (errorsOf(first) ?? 0)
      )
      const witnesses = namesOf([...new Set([...passingNow, ...havePassed])])
      if (witnesses.length === 0) return []
      const level = passingNow.length > 0 && id === facts.leader?.id ? "outage" : "problem"
      const found: Detection = { members: [name], level, evidence: { kind: "failedWrites", witnesses } }
      return randomIn(facts) === undefined ? found : Object.assign(found, tolerated)
    })
}

const writesFailed = rule({
  code: "rqlite.writesFailed",
  level: "problem",
  impairs: "copy",
  explains: ["rqlite.diverged"],
  detect: failedWrites,
  summary: ({ members }, facts) =>
    `${listed(members)} has failed to apply writes that other nodes applied${randomIn(facts) === undefined ? ", so its data differs" : `; a possible cause is the random DEFAULT of ${randomIn(facts)}`}`,
  remedy: ({ members }, facts) =>
    randomIn(facts) === undefined
      ? `check its disk, and that nothing else writes to its SQLite file; ${replacing(facts, members)}`
      : undefined,
  page: {
    meaning:
      "A node has failed to apply a write that the others applied, and has gone on without it. While that happens on the leader, it is an outage.",
    seen: "Its `/debug/vars` count more failed statements than those of a node that has run the whole log, or its count rises while another's does not. With a random `DEFAULT` in the schema, that proves nothing, so `check` only notes it.",
    remedy: "Check the node's disk, and that nothing else writes to its SQLite file. Then replace the node."
  }
})

interface Divergence extends Detection {
  readonly others: ReadonlyArray<string>
  readonly sign: string
  /** What to do first. */
  readonly hint: string
}

const bySize = (facts: RqliteFacts): ReadonlyArray<Divergence> => {
  // A status is not read atomically, so only nodes at rest can be compared.
  const resting = currentOf(facts).filter(
    ({ first, last, millisBetween }) => millisBetween !== undefined && first.log?.applied === last.log?.applied
  )
  const [compared, odd] =
    resting.length > 1 ? [resting, oddSizes(resting)] : [currentOf(facts), oddSizesUnderWrites(currentOf(facts))]
  const members = namesOf(odd)
  const others = namesOf(compared).filter((name) => !members.includes(name))
  const sign = "the same log has led to databases of different sizes"
  const hint = "compare them by queries with level=none; "
  return members.length === 0 ? [] : [{ members, others, sign, hint }]
}

/** A statement that selects rows by such a value changes other rows on each node. */
const possibleCause = (facts: RqliteFacts): string => {
  const columns = differingComputed(facts)
  return columns.length === 0 ? "" : `; a possible cause is ${fewOf(columns)}, which ${computedByEach}`
}

const computedByEach = "each node computes by itself, as with a DEFAULT from the time or at random"

const byRows = (facts: RqliteFacts): ReadonlyArray<Divergence> =>
  differingData(facts, "rows", varyingParts(facts)).map(({ key, members, others }) => ({
    members,
    others,
    sign: `the table ${key} has a different number of rows${possibleCause(facts)}`,
    hint: ""
  }))

const byValues = (facts: RqliteFacts): ReadonlyArray<Divergence> =>
  differingData(facts, "values", varyingParts(facts)).map(({ key, members, others }) => ({
    members,
    others,
    sign: `the column ${key} has different values${possibleCause(facts)}`,
    // A node that is replaced would soon differ again.
    hint: "if a default, trigger or statement computes them from the time or at random, send fixed values instead; if not, "
  }))

/** No node's values are more right than another's, so each may still stand in. */
const byComputedValues = (facts: RqliteFacts): ReadonlyArray<Divergence> =>
  differingData(facts, "values").map(({ key, members, others }) => ({
    members,
    others,
    impairs: undefined,
    atStop: "tolerated",
    sign: `each node has computed its own values for the column ${differingComputed(facts)[0] ?? key}`,
    hint: "send fixed values instead of CURRENT_TIMESTAMP or the like, and overwrite the old ones with an UPDATE; or else "
  }))

const diverged = rule({
  code: "rqlite.diverged",
  level: "problem",
  impairs: "copy",
  detect: (facts: RqliteFacts) =>
    // Random values fill pages unevenly, so the sizes count only if no such column differs.
    [byRows, byValues, byComputedValues, bySize]
      .flatMap((find) => find(facts))
      .slice(0, 1)
      .map(withWitnesses),
  summary: ({ members, others, sign }) =>
    `the data of ${listed(members)} differs from that of ${listed(others)}: ${sign}`,
  remedy: ({ hint, members }, facts) => hint + reconciling(facts, members),
  page: {
    meaning: "A node's data differs from that of the others. rqlite itself never compares its nodes.",
    seen: `Coterie compares the sizes of the databases, unless they have an automatic \`VACUUM\`. In a pause between two writes, each node also counts its rows and checksums the first ones. ${reading}`,
    remedy:
      "If a default, a trigger or a statement computes values from the time or at random, send fixed values instead. Back up both sides, and replace the node with the wrong data. If the minority has the right data, restore the whole cluster from it."
  }
})

export const dataRules = [corrupt, writesFailed, diverged]
