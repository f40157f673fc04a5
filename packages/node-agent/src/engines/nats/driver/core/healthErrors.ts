/** Parses the errors of the servers' own health checks. */
import type { NatsPoll } from "../NatsSurvey.ts"
import type { HealthReport } from "../reports.ts"
import type { Asset } from "./assets.ts"
import { reportBy } from "./ownReports.ts"

/** The errors of a health check, sorted. */
export const errorsIn = (report: HealthReport | undefined): ReadonlyArray<string> =>
  (report?.data.errors ?? []).flatMap(({ error }) => error ?? []).toSorted()

/** The errors of this server's health check, sorted. */
export const errorsOf = ({ system }: NatsPoll, name: string): ReadonlyArray<string> =>
  errorsIn(reportBy(system?.health, name))

/** Whether the error says that JetStream is configured, but turned off. */
export const isAboutOff = (error: string): boolean => error.includes("(10076)")

/** Whether the error only says that a replica is catching up. Any error of a stream begins with "is not current". */
export const isAboutProgress = (error: string): boolean => /is not current$|catching up$|node unhealthy$/.test(error)

/** Whether the server is not current with the meta leader. Its health check then ends before it looks at any stream. */
export const isAboutMeta = (error: string): boolean => /meta leader|still recovering/.test(error)

/** The account, stream or consumer that an error is about. */
export interface ErrorSubject {
  readonly account?: string | undefined
  readonly stream?: string | undefined
  readonly consumer?: string | undefined
}

/** Empty for an error about the whole server. */
export const subjectOfError = (error: string): ErrorSubject => {
  const path = /^JetStream (?:can not lookup account|account|stream|consumer) (['"])(.+?)\1/.exec(error)?.[2]
  const [account, stream, consumer] = path?.split(" > ") ?? []
  return { account, stream, consumer }
}

/** Whether a health check of one stream says that the stream is not assigned to the server. */
export const isAboutUnassigned = (error: string): boolean =>
  /^JetStream (stream ".+" not found on account ".+"|account ".+" not found)$/.test(error)

/**
 * Whether the error says that the server's replica of this asset is not current. An error always names the account, and
 * an asset's name may not.
 */
export const isAbout = ({ kind, name }: Asset, error: string): boolean => {
  if (kind === "group") return error.includes("is not current with the meta leader")
  const [, about, path = ""] = /^JetStream (\w+) '(.+)' is not current/.exec(error) ?? []
  return about === kind && `/${path.replaceAll(" > ", "/")}`.endsWith(`/${name}`)
}
