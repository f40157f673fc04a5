/** Servers that fail their own health check. */
import type { Finding } from "../../../EngineReading.ts"
import { type Asset, unreported } from "./assets.ts"
import type { Look } from "./Look.ts"
import { graceMillis } from "./streamFindings.ts"

/** The states of the copies show these already, and with less flicker. Any error of a stream begins with "is not current". */
const aboutProgress = /is not current$|catching up$|node unhealthy$|meta leader|still recovering/
const aboutStorage =
  /(write|apply|assignment) error|could not be recovered|corrupt|permission denied|no space|read-only/i

const lacksRoom = /assignment error: insufficient storage resources/

/** Whether the error says that JetStream is turned off. */
export const isAboutOff = (error: string): boolean => error.includes("(10076)")

/** The errors of this server's health check, sorted. */
export const errorsOf = ({ system }: Look, name: string): ReadonlyArray<string> =>
  (system?.health.find(({ server }) => server.name === name)?.data.errors ?? [])
    .flatMap(({ error }) => error ?? [])
    .toSorted()

/** Whether the error says that the server's copy of this is not current. An error always names the account, and an asset's name may not. */
export const isAbout = ({ kind, name }: Asset, error: string): boolean => {
  if (kind === "group") return error.includes("is not current with the meta leader")
  const [, path] = new RegExp(`^JetStream ${kind} '(.+)' is not current`).exec(error) ?? []
  return path !== undefined && `/${path.replaceAll(" > ", "/")}`.endsWith(`/${name}`)
}

/** After a write to a full disk has failed, the error names only what followed from that. */
const healthRemedy = (error: string): string => {
  if (error.includes("ready for connections"))
    return "it is starting, or shutting down in lame duck mode; start it again once it has stopped"
  if (error.includes("too many open files"))
    return "raise its limit of open files (LimitNOFILE), and restart it; keep its files"
  if (lacksRoom.test(error))
    return "free its disk or raise its max_file_store, which by default follows the free space at its start; then restart it, and keep its files"
  const disk = /write error|no space/i.test(error)
    ? "check that its store_dir has free space and can be written, "
    : ""
  return `${disk}mend what its log names, and then restart it; keep its files`
}

/** The error names only the streams that the server misses, and its log says nothing. */
const missingAccount = ({ system }: Look, name: string, error: string) => {
  const account = /^JetStream (?:account|stream|consumer) '(.+?)(?: > |')/.exec(error)?.[1]
  const report = system?.jetStream.find(({ server }) => server.name === name)?.data
  if (account === undefined || report === undefined || report.disabled === true) return undefined
  return (report.account_details ?? []).some(({ id }) => id === account)
    ? undefined
    : {
        summary: `${name} has no JetStream for the account ${account}, so its copies of that account's streams do not serve`,
        remedy:
          "give it that account as the other servers have it, with JetStream enabled, in its configuration or its resolver; then restart it"
      }
}

/** The stream that an error is about, and the servers that report a copy of it. */
const streamIn = ({ system }: Look, error: string) => {
  const [, account, stream] = /^JetStream stream '(.+?) > (.+?)'/.exec(error) ?? []
  const holders = (system?.jetStream ?? []).filter(({ data }) =>
    (data.account_details ?? [])
      .flatMap(({ id, stream_detail }) => (id === account ? (stream_detail ?? []) : []))
      .some(({ config }) => config.name === stream)
  )
  return { stream, holders: holders.map(({ server }) => server.name) }
}

/** A server that restarts with less room than a stream's `max_bytes` complains, but goes on with the copy that it has. */
const stillServes = (survey: Look, name: string, error: string): boolean =>
  lacksRoom.test(error) && streamIn(survey, error).holders.includes(name)

/** A stream that its only server could not load is in no report, and so is no group. One that it cannot write looks healthy there. */
const lostStream = (survey: Look, name: string, errors: ReadonlyArray<string>): string | undefined =>
  errors
    .map((error) => ({ ...streamIn(survey, error), isUnwritable: error.includes("write error") }))
    .find(
      ({ holders, isUnwritable, stream }) =>
        stream !== undefined &&
        unreported(survey).length === 0 &&
        holders.every((holder) => isUnwritable && holder === name)
    )?.stream

/** Each error may cost a pass over all streams. */
const errorsMax = 20

/** A `later` survey tells whether a failure lasts. */
export const healthFindings = (survey: Look, later: Look | undefined): ReadonlyArray<Finding> =>
  (survey.system?.health ?? []).flatMap(({ server: { name } }): ReadonlyArray<Finding> => {
    const errors = errorsOf(survey, name).filter((error) => !aboutProgress.test(error) && !isAboutOff(error))
    const again = new Set(later === undefined ? [] : errorsOf(later, name))
    const lasting = [
      ...errors.filter((error) => aboutStorage.test(error)),
      ...errors.filter((error) => again.has(error))
    ]
    if (errors.length === 0) return []
    const [cause = ""] = lasting
    const about = {
      code: "nats.unhealthy",
      members: [name],
      summary: `${name} fails its own health check (${lasting[0] ?? errors[0]})`,
      remedy: healthRemedy(cause),
      ...missingAccount(survey, name, cause)
    }
    if (lasting.length === 0) return [{ ...about, level: "note", problemAfterMillis: graceMillis }]
    const impairs = errors.every((error) => stillServes(survey, name, error)) ? undefined : "copy"
    const lost = lostStream(survey, name, lasting.slice(0, errorsMax))
    const summary = `${about.summary}; stream ${lost} has no other copy that serves`
    return [
      { ...about, impairs, ...(lost === undefined ? { level: "problem" } : { level: "outage", summary }) }
    ]
  })
