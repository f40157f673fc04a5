/** Runs `coterie group create`, `set`, `list`, `show`, `clear-mark`, `address` and `endpoints`. */
import { X509Certificate } from "node:crypto"

import { fewOf, formatBytes } from "@coterie/election/rules"
import { ByteSize, Duration, Effect, FileSystem, Option, Schedule } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { exitCode, refusedError, usageError } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable, tableLines } from "../../../cli/print/table.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { Refused } from "../../../hosting/replicaFailure.ts"
import { GroupBackupApi, GroupListApi, ReplicasApi } from "../api/routes.ts"
import { describeHealth } from "../model/core/replicaHealth.ts"
import {
  AddressReport,
  EndpointsReport,
  GroupChangeReport,
  GroupListReport,
  type GroupRecord,
  GroupRecordReport
} from "../model/responses.ts"
import { checkClientCa } from "../tenants/clientCaFile.ts"
import { type LoginFlags, prepareUpload } from "./backupFile/upload.ts"

interface GroupFlags extends LoginFlags, TenantFlags {
  readonly group: string
  readonly replicas: number
  readonly profile: string
  readonly port: number | undefined
  readonly from: string | undefined
  readonly detach: boolean
}

export const create = Effect.fnUntraced(function* ({
  detach,
  from,
  group,
  passwordFile,
  username,
  clientCa,
  maxSize,
  ...wanted
}: GroupFlags) {
  const tenancy = yield* readTenantFlags({ clientCa, maxSize })
  const payload = {
    ...wanted,
    ...(typeof tenancy.clientCa === "string" && { clientCa: tenancy.clientCa }),
    ...(typeof tenancy.maxBytes === "number" && { maxBytes: tenancy.maxBytes })
  }
  if (from === undefined && (username ?? passwordFile) !== undefined)
    return yield* usageError("--username and --password-file name an account in a backup, so they need --from")
  const params = { group }
  const report = yield* from === undefined
    ? ask(GroupListApi, ({ groupList }) => groupList.create({ params, payload }), changeTimeout)
    : upload(from, group, payload, { passwordFile, username })
  if (detach) return yield* printChange(report, report.sentences)
  yield* note(report.sentences.join("\n"))
  const record = yield* followGroup(group, report.id, ({ isSuspended }) => isSuspended === true)
  yield* record.isWhole ? printWhole(record) : refusedError(record.problem ?? `group ${group} is suspended`)
})

const upload = Effect.fnUntraced(function* (
  path: string,
  group: string,
  wanted: Pick<GroupFlags, "port" | "profile" | "replicas"> & {
    readonly clientCa?: string
    readonly maxBytes?: number
  },
  login: LoginFlags
) {
  const { sentences, withBackup } = yield* prepareUpload(path, login)
  const send = (query: { readonly dryRun?: "true" }, timeout: Duration.Duration) =>
    ask(
      GroupBackupApi,
      ({ groupBackups }) => groupBackups.restore({ params: { group }, query: { ...wanted, ...query } }),
      timeout
    )
  // A refusal should not have to wait for the whole file.
  yield* send({ dryRun: "true" }, changeTimeout)
  yield* note(sentences.join("\n"))
  return yield* withBackup(send({}, Duration.infinity))
}, Effect.scoped)

const recordOf = (group: string, query: { readonly details?: "true" } = {}) =>
  ask(GroupListApi, ({ groupList }) => groupList.show({ params: { group }, query }))

const pollMillis = 300

/** The agents may change their leader meanwhile, or this agent may restart. */
const failuresMax = 100

export const pollRecord = (group: string) =>
  Effect.retry(recordOf(group), {
    while: ({ code }) => code === exitCode.unreachable,
    times: failuresMax,
    schedule: Schedule.spaced(pollMillis)
  })

/** Prints each new step, until the group is whole or `isFinal` holds. The id tells the group from a successor. */
const followGroup = Effect.fnUntraced(function* (
  group: string,
  id: string | undefined,
  isFinal: (record: GroupRecord, polls: number) => boolean
) {
  const goesOn = `the agents go on; coterie group show ${group} shows the progress`

  const watch = Effect.gen(function* () {
    let polls = 0
    for (let last = ""; ; yield* Effect.sleep(pollMillis)) {
      const record = yield* pollRecord(group)
      if (record.id !== id) return yield* refusedError(`group ${group} has been replaced meanwhile; ${goesOn}`)
      if (record.hasStalled) return yield* refusedError(`group ${group} was not created: ${record.problem}`)
      if (record.isWhole || isFinal(record, ++polls)) return record
      const line = describeProgress(record)
      if (line !== last) yield* note((last = line))
    }
  })
  return yield* Effect.onInterrupt(watch, () => note(goesOn))
})

const printWhole = Effect.fnUntraced(function* (record: GroupRecord) {
  const { group } = record
  const whole = `group ${group} is whole, with ${record.replicas} voters`
  const lines =
    record.port === undefined
      ? [`${whole}; coterie group endpoints ${group} prints its addresses`]
      : [`${whole}; its address is`, yield* untilListening(record)]
  yield* printReport(GroupRecordReport, record, () => lines)
})

const addressOf = (group: string) => ask(GroupListApi, ({ groupList }) => groupList.address({ params: { group } }))

const endpointsOf = (group: string) => ask(GroupListApi, ({ groupList }) => groupList.endpoints({ params: { group } }))

const urlsOf = ({ addresses }: typeof AddressReport.Type): string => addresses.map(({ url }) => url).join(",")

const noteOmitted = ({ omitted = [] }: typeof AddressReport.Type) =>
  Effect.forEach(omitted, (node) =>
    note(`the list lacks ${node}, which is down; add its replicas.host.address yourself`)
  )

/** Returns the group's address. Its voters' machines get about ten seconds to open the port. */
const untilListening = Effect.fnUntraced(function* ({ group, port, voters }: GroupRecord) {
  const listenersIn = (report: typeof AddressReport.Type) =>
    report.port === port ? report.addresses.filter(({ isListening }) => isListening).length : 0
  const polling = { schedule: Schedule.spaced(pollMillis), times: 30 }
  const report = yield* Effect.repeat(Effect.retry(addressOf(group), polling), {
    ...polling,
    until: (one) => listenersIn(one) >= voters
  })
  yield* noteOmitted(report)
  const count = listenersIn(report)
  if (count >= voters) return urlsOf(report)
  const { problem = "coterie status says why" } = yield* pollRecord(group)
  const sentence = `group ${group} is whole, but ${count} of its ${voters} voters can be reached at its port; ${problem}`
  return yield* count === 0 ? refusedError(sentence) : Effect.as(note(sentence), urlsOf(report))
})

/** After a recovery or restore. Old voters may still be listening, so only a node with a replica that may serve counts. */
export const untilServing = Effect.fnUntraced(
  function* (group: string) {
    if ((yield* pollRecord(group)).port === undefined) return
    const isOpen = Effect.zipWith(endpointsOf(group), addressOf(group), (serving, { addresses }) =>
      addresses.some(({ isListening, node }) => isListening && serving.endpoints.some((one) => one.node === node))
    )
    yield* Effect.repeat(
      Effect.orElseSucceed(isOpen, () => false),
      { until: (open) => open, schedule: Schedule.spaced(100) }
    )
  },
  Effect.timeout("20 seconds"),
  // The change itself has succeeded.
  (wait, group) =>
    wait.pipe(Effect.catch(() => note(`the port of group ${group} is not open yet; coterie status says why`)))
)

const describeProgress = ({ problem, replicas, step, voters }: GroupRecord): string =>
  [`${voters} of ${replicas} voters`, problem ?? step].filter((part) => part !== undefined).join(": ")

/** A node that has just returned still counts as down for a few seconds. */
const pollsMin = 15

export const set = Effect.fnUntraced(function* ({
  detach,
  group,
  port,
  replicas,
  ...flags
}: Pick<GroupFlags, "detach" | "group" | "port"> & TenantFlags & { readonly replicas: number | undefined }) {
  if ((replicas ?? port ?? flags.clientCa ?? flags.maxSize) === undefined)
    return yield* usageError("give --replicas or --port, --client-ca or --max-size")
  const payload = { port, replicas, ...(yield* readTenantFlags(flags)) }
  const report = yield* ask(
    GroupListApi,
    ({ groupList }) => groupList.set({ params: { group }, payload }),
    changeTimeout
  )
  if (payload.port !== undefined)
    yield* note("clients of an earlier port are cut off until you give them the new address")
  if (detach) return yield* printChange(report, report.sentences)
  if ((flags.clientCa ?? flags.maxSize) !== undefined) yield* note(report.sentences.join("\n"))
  const record = yield* followGroup(
    group,
    report.id,
    (one, polls) => polls > pollsMin && whyNotAwaited(one) !== undefined
  )
  if (record.isWhole) return yield* printWhole(record)
  yield* printReport(GroupRecordReport, record, () => [`the change is stored, but ${whyNotAwaited(record)}`])
})

/** Why the group will not be whole soon. A group that has been resumed first gets time to elect a leader. */
const whyNotAwaited = (record: GroupRecord): string | undefined => {
  const { downNodes = [], group, hasQuorum, health = [], isHeldBack, isSuspended, problem } = record
  if (isHeldBack === true || isSuspended === true) return problem ?? `group ${group} is suspended`
  if (downNodes.length === 0 || (!hasQuorum && 2 * downNodes.length < health.length)) return undefined
  return `${fewOf(downNodes)} ${downNodes.length === 1 ? "is" : "are"} down; the agents go on, and coterie group show ${group} shows the progress`
}

/** The record's `ready` says only that the creation has ended. A coordinator of 2.0 sends no `condition`. */
const describeState = ({ condition, hasQuorum, isSuspended, isWhole, state }: GroupRecord): string => {
  const shown = condition ?? (isWhole ? "ok" : hasQuorum ? "degraded" : "unavailable")
  if (isSuspended === true) return `${shown} (suspended)`
  return state === "founding" ? `${shown} (founding)` : shown
}

const sizeText = (bytes: number | undefined): string => (bytes === undefined ? "-" : formatBytes(bytes))

const describeSize = ({ maxBytes, sizeBytes }: Pick<GroupRecord, "maxBytes" | "sizeBytes">): string =>
  maxBytes === undefined ? sizeText(sizeBytes) : `${sizeText(sizeBytes)} of ${formatBytes(maxBytes)}`

const usageLines = (name: string, { details }: GroupRecord): ReadonlyArray<string> =>
  (details?.replicas ?? [])
    .filter((one) => one.name === name)
    .map(
      ({ connections, databaseBytes, logFile = "-", memoryBytes }) =>
        `  database ${sizeText(databaseBytes)}, memory ${sizeText(memoryBytes)}, connections ${connections ?? "-"}, log ${logFile}`
    )

export const clearMark = Effect.fnUntraced(function* ({ group, node }: Record<"group" | "node", string>) {
  const report = yield* ask(
    ReplicasApi,
    ({ replicas }) => replicas.clearMark({ params: { group }, payload: { node } }),
    changeTimeout
  )
  yield* printChange(report, report.sentences)
})

export const show = (group: string) =>
  Effect.flatMap(recordOf(group, { details: "true" }), (record) =>
    printReport(GroupRecordReport, record, () => [
      `${group} is ${describeState(record)}, with ${describeProgress(record)}`,
      ...(record.id === undefined ? [] : [`id: ${record.id}`]),
      ...(record.profile === undefined ? [] : [`profile: ${record.profile}`]),
      ...(record.port === undefined ? [] : [`port: ${record.port}`]),
      ...(record.sizeBytes === undefined ? [] : [`size: ${describeSize(record)}`]),
      ...(record.details?.access ?? []),
      ...(record.health ?? []).flatMap((one) => [describeHealth(one.name, one)].concat(usageLines(one.name, record))),
      ...(record.details?.findings ?? []).map(({ code, level, summary }) =>
        printable(`${level === "note" ? "note:" : "!"} ${summary} [${code}]`)
      )
    ])
  )

export const address = (group: string) =>
  addressOf(group).pipe(
    Effect.tap(noteOmitted),
    Effect.flatMap((report) => printReport(AddressReport, report, () => [urlsOf(report)]))
  )

const describeBackup = (backup: (typeof GroupListReport.Type)["groups"][number]["backup"]): string => {
  if (backup === undefined) return "-"
  const age = backup.ageMs === undefined ? "none" : `${shortDuration(backup.ageMs)} ago`
  return backup.isOverdue ? `${age}, overdue` : age
}

export const list = Effect.gen(function* () {
  const report = yield* ask(GroupListApi, ({ groupList }) => groupList.list())
  if (report.groups.length === 0) yield* note("there are no groups; coterie group create NAME creates one")
  const hasUsage = report.groups.some(({ sizeBytes }) => sizeBytes !== undefined)
  const rows = report.groups.map(
    ({ backup, group, port, problem = "", profile = "-", replicas, state, voters, ...usage }) => [
      group,
      String(port ?? "-"),
      `${voters}/${replicas ?? "-"}`,
      profile,
      state,
      describeBackup(backup),
      ...(hasUsage ? [describeSize(usage), sizeText(usage.memoryBytes)] : []),
      problem
    ]
  )
  yield* printReport(GroupListReport, report, (paint) =>
    rows.length === 0
      ? []
      : tableLines(
          ["GROUP", "PORT", "VOTERS", "PROFILE", "STATE", "BACKUP", ...(hasUsage ? ["SIZE", "MEMORY"] : []), ""].map(
            paint.strong
          ),
          rows
        )
  )
})

export const endpoints = Effect.fnUntraced(function* (group: string) {
  const report = yield* endpointsOf(group)
  yield* printReport(EndpointsReport, report, () => [report.endpoints.map(({ url }) => url).join(",")])
})

/** The coordinator may read the group and inspect its data first. */
export const changeTimeout = Duration.seconds(50)

export const printChange = (report: typeof GroupChangeReport.Type, lines: ReadonlyArray<string>) =>
  printReport(GroupChangeReport, report, () => lines)

interface TenantFlags {
  readonly clientCa: string | undefined
  readonly maxSize: string | undefined
}

const derBytesMax = 65_536

/** Fails unless the file is exactly one certificate in DER. */
const readDer = Effect.fnUntraced(function* (path: string) {
  const files = yield* FileSystem.FileSystem
  yield* Effect.filterOrFail(files.stat(path), ({ size, type }) => type === "File" && size <= derBytesMax)
  const bytes = yield* files.readFile(path)
  const certificate = Effect.try(() => new X509Certificate(bytes))
  return String(yield* Effect.filterOrFail(certificate, ({ raw }) => raw.equals(bytes)))
})

const toPem = "give certificates in PEM, or a single one in DER; openssl pkcs7 -print_certs converts a .p7b bundle"

const readCa = (path: string) =>
  readDer(path).pipe(
    Effect.catch(() => readArmoured(path)),
    Effect.mapError((why) => (/^is not (UTF-8 )?text/.test(why) ? `is no text file; ${toPem}` : why)),
    Effect.mapError((why) => new Refused({ message: `${path} ${why}` })),
    Effect.flatMap((text) => checkClientCa(path, text)),
    Effect.mapError(({ message }) => usageError(`--client-ca: ${message}`))
  )

/** In any case, and with or without the B, as Kubernetes writes it. An `i` makes the unit binary. */
const bytesIn = (text: string): Option.Option<number> => {
  const [, number, prefix = "", binary] = /^(\d+(?:\.\d+)?) *([kmgtp])(i)?b?$/.exec(text.trim().toLowerCase()) ?? []
  return number === undefined
    ? Option.flatMap(ByteSize.fromString(text), ByteSize.toNumber)
    : Option.some(Math.round(Number(number) * (binary === undefined ? 1000 : 1024) ** ("kmgtp".indexOf(prefix) + 1)))
}

const readSize = (text: string) =>
  Effect.mapError(Effect.fromOption(bytesIn(text)), () =>
    usageError(`--max-size must be a number with a unit, such as 500MiB or 2GB, not ${JSON.stringify(text)}`)
  )

/**
 * Reads `--client-ca` and `--max-size`. Only the flags that are given appear, so the other settings stay as they are.
 * `none` is null.
 */
const readTenantFlags = Effect.fnUntraced(function* ({ clientCa, maxSize }: TenantFlags) {
  return {
    ...(clientCa !== undefined && { clientCa: clientCa === "none" ? null : yield* readCa(clientCa) }),
    ...(maxSize !== undefined && { maxBytes: maxSize === "none" ? null : yield* readSize(maxSize) })
  }
})
