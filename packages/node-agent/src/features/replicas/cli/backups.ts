/** Runs `coterie group backup` and `backups`. */
import { formatBytes, listed } from "@coterie/election/rules"
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { makeProgressLine } from "../../../cli/print/progressLine.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortBytes } from "../../../core/shortBytes.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { GroupListApi } from "../api/routes.ts"
import { BackupListReport, BackupReport, type ListedBackup, type RunningBackup } from "../model/responses.ts"

export const backUp = Effect.fnUntraced(function* (group: string) {
  const line = makeProgressLine()
  const showProgress = ask(GroupListApi, ({ groupList }) => groupList.backups({ params: { group } })).pipe(
    Effect.flatMap(({ running = [], unreachable }) =>
      line.show(
        [
          ...running.map(describeRunning),
          ...(unreachable.length > 0 ? [`no response from ${listed(unreachable)}`] : [])
        ].join("; ")
      )
    ),
    Effect.ignore,
    Effect.delay("2 seconds")
  )
  const report = yield* ask(
    GroupListApi,
    ({ groupList }) => groupList.backUp({ params: { group } }),
    Duration.infinity
  ).pipe(Effect.raceFirst(Effect.forever(showProgress)), Effect.ensuring(line.end))
  const { isCopied, name, node, sizeBytes } = report
  yield* printReport(BackupReport, report, () => [
    `${node} wrote ${name} (${formatBytes(sizeBytes)})`,
    ...remarksOn(report),
    ...(isCopied === false ? [`coterie group backups ${group} shows when it has been copied`] : [])
  ])
})

const describeRunning = ({ node, stage, writtenBytes }: typeof RunningBackup.Type): string =>
  ({
    waiting: `${node} is waiting for another backup, or for its replica to catch up`,
    writing: `${node} has written ${formatBytes(writtenBytes)}`,
    checking: `${node} is checking the backup`
  })[stage]

export const listBackups = Effect.fnUntraced(function* (group: string) {
  const report = yield* ask(GroupListApi, ({ groupList }) => groupList.backups({ params: { group } }))
  const { backups, unreachable } = report
  if (backups.length === 0) yield* note(`found no backup of group ${group}`)
  if (unreachable.length > 0) yield* note(`${listed(unreachable)} did not respond, and may have other backups`)
  const rows = backups.map(({ ageMs, isCopied, name, node, sizeBytes, ...rest }) => [
    name,
    node,
    rest.isMisdated === true ? "unknown" : shortDuration(ageMs),
    shortBytes(sizeBytes),
    isCopied === undefined ? "-" : isCopied ? "yes" : "not yet",
    remarksOn(rest).join("; ")
  ])
  yield* printReport(BackupListReport, report, (paint) =>
    rows.length === 0 ? [] : tableLines(["NAME", "NODE", "AGE", "SIZE", "COPIED", ""].map(paint.strong), rows)
  )
})

const remarksOn = ({ isMisdated, isSuspect, unchecked }: Partial<ListedBackup>): ReadonlyArray<string> =>
  [
    isSuspect === true && "suspect: the file or its replica was found damaged",
    isMisdated === true && "it was dated in the future",
    unchecked !== undefined && `unchecked: ${unchecked}`
  ].filter((remark) => remark !== false)
