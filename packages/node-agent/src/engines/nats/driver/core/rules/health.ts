/** Servers that fail their own health check. */
import { type Detection, rule } from "@coterie/election/rules"

import { unreported } from "../assets.ts"
import type { NatsFacts } from "../facts.ts"
import { errorsOf, isAboutMeta, isAboutOff, isAboutProgress, subjectOfError } from "../healthErrors.ts"
import { reportBy } from "../ownReports.ts"
import { graceMillis } from "../times.ts"
import { namesOf } from "../words.ts"

/** The states of the replicas show these already, and with less flicker. */
const isShownElsewhere = (error: string): boolean => isAboutProgress(error) || isAboutMeta(error) || isAboutOff(error)

const aboutStorage =
  /(write|apply|assignment) error|could not be recovered|corrupt|permission denied|no space|read-only/i
const lacksRoom = /assignment error: insufficient storage resources/

/** Each error may cost a pass over all streams. */
const errorsMax = 20

const replicaCodes = ["copy.cutOff", "copy.behind"]

interface Failure extends Detection {
  readonly error: string
  /** The account for which the server has no JetStream. */
  readonly account?: string | undefined
  /** A stream that has no other replica. */
  readonly lost?: string | undefined
}

const failureOf = (facts: NatsFacts, name: string): ReadonlyArray<Failure> => {
  const errors = errorsOf(facts, name).filter((error) => !isShownElsewhere(error))
  const [first] = errors
  if (first === undefined) return []
  const repeated = new Set(facts.later === undefined ? [] : errorsOf(facts.later, name))
  const certain = [
    ...errors.filter((error) => aboutStorage.test(error)),
    ...errors.filter((error) => repeated.has(error))
  ]
  const [error] = certain
  // Streams and consumers that are being created or deleted fail the check for a moment.
  if (error === undefined) return [{ members: [name], error: first, lasts: graceMillis, impairs: undefined }]
  const account = missingAccount(facts, name, error)
  const lost = lostStream(facts, name, certain.slice(0, errorsMax))
  return [
    {
      members: [name],
      error,
      account,
      lost,
      ...(lost !== undefined && { level: "outage" }),
      ...(account !== undefined && { explains: [...replicaCodes, "nats.accountsDiffer"] }),
      ...(errors.every((one) => stillServes(facts, name, one)) && { impairs: undefined, explains: [] })
    }
  ]
}

/** The error names only the streams that the server misses, and its log says nothing. */
const missingAccount = ({ system }: NatsFacts, name: string, error: string): string | undefined => {
  const { account } = subjectOfError(error)
  const report = reportBy(system?.jetStream, name)?.data
  if (report === undefined || report.disabled === true) return undefined
  return (report.account_details ?? []).some(({ id }) => id === account) ? undefined : account
}

/** The stream that an error is about, and the servers that report a replica of it. */
const streamIn = ({ system }: NatsFacts, error: string) => {
  const { account, consumer, ...about } = subjectOfError(error)
  const stream = consumer === undefined ? about.stream : undefined
  const holders = (system?.jetStream ?? []).filter(({ data }) =>
    (data.account_details ?? [])
      .flatMap(({ id, stream_detail }) => (id === account ? (stream_detail ?? []) : []))
      .some(({ config }) => config.name === stream)
  )
  return { stream, holders: holders.map(({ server }) => server.name) }
}

/**
 * A server that restarts with less room than a stream's `max_bytes` complains, but goes on with the replica that it
 * has.
 */
const stillServes = (facts: NatsFacts, name: string, error: string): boolean =>
  lacksRoom.test(error) && streamIn(facts, error).holders.includes(name)

/**
 * A stream that its only server could not load is in no report, and so is no group. One that it cannot write looks
 * healthy there.
 */
const lostStream = (facts: NatsFacts, name: string, errors: ReadonlyArray<string>): string | undefined =>
  errors
    .map((error) => ({ ...streamIn(facts, error), isUnwritable: error.includes("write error") }))
    .find(
      ({ holders, isUnwritable, stream }) =>
        stream !== undefined &&
        unreported(facts).length === 0 &&
        holders.every((holder) => isUnwritable && holder === name)
    )?.stream

/** After a write to a full disk has failed, the error names only what followed from that. */
const remedyOf = ({ account, error, lasts }: Failure): string => {
  if (lasts !== undefined) return "if this persists, read its log"
  if (account !== undefined)
    return "give it that account as the other servers have it, with JetStream enabled, in its configuration or its resolver; then restart it"
  if (error.includes("ready for connections"))
    return "it is starting, or shutting down in lame duck mode; start it again once it has stopped"
  if (error.includes("too many open files"))
    return "raise its limit of open files (LimitNOFILE), and restart it; keep its files"
  if (lacksRoom.test(error))
    return "free its disk or raise its max_file_store, which by default follows the free space at its start; then restart it, and keep its files"
  const disk = /write error|no space/i.test(error) ? "check that its store_dir has free space and can be written, " : ""
  return `${disk}fix the error in its log, and then restart it; keep its files`
}

export const unhealthy = rule({
  code: "nats.unhealthy",
  level: "problem",
  impairs: "copy",
  explains: replicaCodes,
  detect: (facts: NatsFacts) => (facts.system?.health ?? []).flatMap(({ server }) => failureOf(facts, server.name)),
  summary: ({ account, error, lost, members }) => {
    const fault =
      account === undefined
        ? `fails its own health check (${error.replace(/^JetStream (.+) is not current: /, "$1: ")})`
        : `has no JetStream for the account ${account}, so its replicas in that account are unavailable`
    return `${namesOf(members)} ${fault}${lost === undefined ? "" : `; stream ${lost} has no other working replica`}`
  },
  remedy: remedyOf,
  page: {
    meaning:
      "A server fails its own health check, as when it cannot write a stream or lacks an account. This is an outage if a stream has no other working replica.",
    seen: "`HEALTHZ` lists the errors, which needs the system account. An error about storage counts at once. Any other counts if the server repeats it a second later, and is a note otherwise. Errors that only say that a replica is catching up are left out.",
    remedy: "Fix the error in the server's log, and restart it. Keep its files."
  }
})
