/**
 * Runs `coterie group delete`, `recover`, `restore` and `discard`. Each prints the result of a dry run first, and then
 * asks for confirmation.
 */
import { Duration, Effect, Schedule } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { confirm } from "../../../cli/confirm.ts"
import { type CliFailure, refusedError, usageError } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { saysEmpty } from "../../../hosting/backups/describeBackup.ts"
import { GroupBackupApi, GroupListApi, ReplicasApi } from "../api/routes.ts"
import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { emptyRefusal } from "../model/core/unfitBackup.ts"
import type { GroupChange, GroupChangeReport } from "../model/responses.ts"
import { type LoginFlags, prepareUpload } from "./backupFile/upload.ts"
import { changeTimeout, pollRecord, printChange, untilServing } from "./groups.ts"

interface Consent {
  readonly group: string
  readonly yes: boolean
  readonly dryRun: boolean
}

type Send<R> = (
  how: Pick<ReplicaRequest, "dryRun" | "id" | "replica">
) => Effect.Effect<typeof GroupChangeReport.Type, CliFailure, R>

/** Sends the change with the id and the replica that the operator has seen. */
const confirmChange = Effect.fnUntraced(function* <R>(
  { dryRun, yes }: Consent,
  send: Send<R>,
  closing: ReadonlyArray<string> = [],
  beforeClosing: (group: string) => ReturnType<typeof untilServing> = () => Effect.void
) {
  const preview = yield* send({ dryRun: true })
  if (dryRun || preview.isDone) return yield* printChange(preview, preview.sentences)
  yield* note(preview.sentences.join("\n"))
  if (!yes) yield* confirm
  const report = yield* send({ id: preview.id, replica: preview.replica })
  const news = report.sentences.filter((sentence) => !preview.sentences.includes(sentence))
  if (!report.isDone) yield* Effect.andThen(note(news.join("\n")), untilRecovered(report))
  yield* beforeClosing(report.group)
  if (report.isDone) return yield* printChange(report, [...news, ...closing])
  yield* printChange({ ...report, isDone: true, sentences: preview.sentences }, closing)
})

const untilRecovered = Effect.fnUntraced(function* ({ group, id, replica }: GroupChange) {
  const schedule = Schedule.spaced("500 millis")
  const record = yield* Effect.repeat(pollRecord(group), {
    until: (one) => one.isRecovering !== true,
    schedule
  })
  if (record.id !== id)
    return yield* refusedError(
      record.recoveryFailure ??
        `the ${replica === undefined ? "restore" : "recovery"} has failed, and group ${group} is as it was; the coordinator may have changed, so repeat the command`
    )
})

const recorded = ({ group }: Consent) => `recorded; coterie why replicas ${group} shows the progress`

export const remove = ({ purge, ...params }: Consent & { readonly purge: boolean }) =>
  confirmChange(params, (how) =>
    ask(GroupListApi, ({ groupList }) => groupList.delete({ params, payload: { ...how, purge } }), changeTimeout)
  )

/** Without a node, it only names a survivor. */
export const recover = ({ again, node: from, ...params }: Consent & Pick<ReplicaRequest, "again" | "node">) =>
  confirmChange(
    { ...params, dryRun: params.dryRun || from === undefined },
    (how) =>
      ask(ReplicasApi, ({ replicas }) => replicas.recover({ params, payload: { ...how, from, again } }), changeTimeout),
    [recorded(params)],
    untilServing
  )

interface RestoreFlags extends Consent, LoginFlags {
  readonly backup: string | undefined
  readonly from: string | undefined
  readonly again: boolean
  readonly votersGone: boolean
}

export const restore = Effect.fnUntraced(function* (flags: RestoreFlags) {
  const { again, backup, from, group, votersGone } = flags
  if ((backup === undefined) === (from === undefined))
    return yield* usageError(`give either a file with --from, or a name that coterie group backups ${group} lists`)
  const params = { group }
  const { sentences, withBackup, withHeaders } = yield* prepareUpload(from, flags)
  if (saysEmpty(sentences))
    return yield* refusedError([...sentences.filter((one) => !saysEmpty([one])), emptyRefusal].join("\n"))
  const send = ({ dryRun, id }: Pick<ReplicaRequest, "dryRun" | "id">, timeout: Duration.Duration) => {
    const query = { again, votersGone, ...(dryRun === true ? { dryRun } : { id }) }
    return backup === undefined
      ? ask(GroupBackupApi, ({ groupBackups }) => groupBackups.replace({ params, query }), timeout)
      : ask(GroupListApi, ({ groupList }) => groupList.restore({ params, payload: { ...query, backup } }), timeout)
  }
  const preview = Effect.map(withHeaders(send({ dryRun: true }, changeTimeout)), (report) => ({
    ...report,
    sentences: [...report.sentences, ...sentences]
  }))
  yield* confirmChange(
    flags,
    (how) => (how.dryRun === true ? preview : withBackup(send(how, Duration.infinity))),
    [`restored; coterie group show ${group} shows how the group regains its replicas`],
    untilServing
  )
}, Effect.scoped)

const sendDiscard = (group: string, node: string, how: Pick<ReplicaRequest, "dryRun" | "id" | "replica">) =>
  ask(ReplicasApi, ({ replicas }) => replicas.discard({ params: { group }, payload: { ...how, node } }), changeTimeout)

export const discard = Effect.fnUntraced(function* ({
  node,
  old,
  ...params
}: Consent & { readonly node: string | undefined; readonly old: boolean }) {
  const { group } = params
  if (old === (node !== undefined)) return yield* usageError("give either a node, or --old")
  if (node !== undefined)
    return yield* confirmChange(params, (how) => sendDiscard(group, node, how), [recorded(params)])
  yield* pollRecord(group)
  const { groups } = yield* ask(ReplicasApi, ({ replicas }) => replicas.replicas())
  const all = groups.find((one) => one.group === group)?.replicas.filter(({ isOld }) => isOld === true) ?? []
  const send = Effect.fnUntraced(function* (how: Pick<ReplicaRequest, "dryRun" | "id">) {
    const reports = yield* Effect.forEach(all, ({ name }) => sendDiscard(group, name, { ...how, replica: name }))
    const none = `no responding node has an old replica of group ${group}`
    const sentences = all.length === 0 ? [none] : reports.flatMap((one) => one.sentences)
    const isDone = reports.every((one) => one.isDone)
    return { schema: "group-change/v1" as const, group, id: reports[0]?.id, isDone, sentences }
  })
  yield* confirmChange(params, send, [recorded(params)])
})
