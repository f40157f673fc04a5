/** The name of a backup says what it holds, also after it has been copied elsewhere. */
import { DateTime, Option } from "effect"

export interface BackupName {
  readonly group: string
  readonly id: string
  /** In ms since the epoch. */
  readonly takenAt: number
}

/** Such as `acme_0a1b2c3d4e5f60_n1_20260131T120000.000Z.db`. */
export const formatName = ({ group, id, takenAt }: BackupName, node: string): string =>
  `${group}_${id}_${encodeURIComponent(node)}_${DateTime.formatIso(DateTime.makeUnsafe(takenAt)).replaceAll(/[-:]/g, "")}.db`

/** Undefined for any other file. */
export const parseName = (name: string): BackupName | undefined => {
  const [, group, id, time = ""] = /^([a-z\d-]+)_([^_]+)_.+_(\d{8}T\d{6}\.\d{3}Z)\.db$/.exec(name) ?? []
  const taken = DateTime.make(time.replace(/^(....)(..)(..T..)(..)/, "$1-$2-$3:$4:"))
  return group === undefined || id === undefined || Option.isNone(taken)
    ? undefined
    : { group, id, takenAt: DateTime.toEpochMillis(taken.value) }
}
