/** What the servers' own health checks complain of. */
import type { NatsLook } from "../NatsSurvey.ts"
import type { Asset } from "./assets.ts"

/** The errors of this server's health check, sorted. */
export const errorsOf = ({ system }: NatsLook, name: string): ReadonlyArray<string> =>
  (system?.health.find(({ server }) => server.name === name)?.data.errors ?? [])
    .flatMap(({ error }) => error ?? [])
    .toSorted()

/** Whether the error says that JetStream is configured, but turned off. */
export const isAboutOff = (error: string): boolean => error.includes("(10076)")

/** Whether the error says that the server's copy of this is not current. An error always names the account, and an asset's name may not. */
export const isAbout = ({ kind, name }: Asset, error: string): boolean => {
  if (kind === "group") return error.includes("is not current with the meta leader")
  const [, about, path = ""] = /^JetStream (\w+) '(.+)' is not current/.exec(error) ?? []
  return about === kind && `/${path.replaceAll(" > ", "/")}`.endsWith(`/${name}`)
}
