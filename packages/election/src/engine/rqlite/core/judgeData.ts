/** Damaged files, and tables whose number of rows differs between nodes. */
import type { Finding, Unchecked } from "../../../EngineReading.ts"
import type { Checked } from "../../raft/core/certificateFindings.ts"
import type { ClusterView } from "../../raft/core/clusterView.ts"
import { differingCopies } from "../../raft/core/copyComparison.ts"
import { listed, namesOf, replacing } from "../../raft/core/raftReading.ts"
import type { RqliteState } from "./RqliteState.ts"

/** What a node's database was found to hold. */
export interface DataReading {
  readonly name: string
  /** Undefined if the file could not be checked. */
  readonly isDamaged: boolean | undefined
  /** The index of the last entry that it had applied. */
  readonly position?: number | undefined
  /** By table. Absent if a write came between, or they were not counted. */
  readonly rows?: ReadonlyArray<readonly [string, number]> | undefined
}

/** Judges the readings of the nodes that are caught up. */
export const judgeData = (view: ClusterView<RqliteState>, readings: ReadonlyArray<DataReading>): Checked => {
  const damaged = namesOf(readings.filter(({ isDamaged }) => isDamaged === true))
  const unread = namesOf(readings.filter(({ isDamaged }) => isDamaged === undefined))
  const sound = readings.filter(({ isDamaged }) => isDamaged === false)
  const isAtRest = sound.every(({ position, rows }) => rows !== undefined && position === sound[0]?.position)
  const rowsOf = (name: string) => new Map(sound.find((reading) => reading.name === name)?.rows)
  const digests = isAtRest ? sound.map(({ name, rows }) => ({ name, value: JSON.stringify(rows) })) : []
  const corrupt: Finding = {
    code: "rqlite.corrupt",
    impairs: "copy",
    level: "problem",
    members: damaged,
    summary: `the SQLite file of ${listed(damaged)} is corrupt: it fails PRAGMA quick_check`,
    remedy: `check the disk; ${replacing(view, damaged)}`
  }
  const files: Unchecked = {
    what: `whether the SQLite file of ${listed(unread)} is corrupt, or has other rows than the rest`,
    needs:
      "the permission query, at most 100 MB and an answer in time, or else PRAGMA quick_check and your own queries with level=none"
  }
  const rows: Unchecked = isAtRest
    ? { what: "whether rows have the same values on all nodes", needs: "your own queries with level=none" }
    : {
        what: "whether the nodes' rows are equal",
        needs: "a moment without writes, and counts that end in time"
      }
  return {
    findings: [
      ...(damaged.length === 0 ? [] : [corrupt]),
      ...differingCopies(view, digests, {
        code: "rqlite.diverged",
        evidence: (odd, usual) => {
          const [few, many] = [rowsOf(odd.name), rowsOf(usual.name)]
          const table = [...many.keys(), ...few.keys()].find((name) => few.get(name) !== many.get(name))
          return `the table ${table} has a different number of rows`
        }
      })
    ],
    unchecked: [...(unread.length === 0 ? [] : [files]), ...(sound.length > 1 ? [rows] : [])]
  }
}
