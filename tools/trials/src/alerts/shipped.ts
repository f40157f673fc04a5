/** The rules and the dashboard of `deploy/`, as the trial uses them. */
import { readFileSync } from "node:fs"

const read = (path: string): string => readFileSync(new URL(`../../../../deploy/${path}`, import.meta.url), "utf8")

const rules = read("prometheus/alerts.yml")

/** The names of all alerts. */
export const alertNames: ReadonlyArray<string> = rules.match(/(?<=- alert: )\w+/g) ?? []

/** The trial runs no platform, so only `alerts.test.yml` covers these alerts. */
export const platformAlerts: ReadonlyArray<string> =
  rules
    .split(/^ {2}- name: /m)
    .find((group) => group.startsWith("coterie-replicas"))
    ?.match(/(?<=- alert: )\w+/g) ?? []

/** How much faster than in production the trial's time runs. */
export interface Scale {
  readonly divisor: number
  readonly secondsMax: number
}

const unitSeconds: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 }

/** Shortens every `for`, range and offset in the same way, and changes nothing else. */
const scaleDurations = (text: string, { divisor, secondsMax }: Scale): string =>
  text.replaceAll(/(?<=for: |\[|offset )(\d+)([smhd])\b/g, (_, count: string, unit: string) => {
    const seconds = (Number(count) * (unitSeconds[unit] ?? 1)) / divisor
    return `${Math.min(Math.ceil(seconds), secondsMax)}s`
  })

/** The rule file with shorter durations. */
export const scaledRules = (scale: Scale): string => scaleDurations(rules, scale)

interface Dashboard {
  readonly panels: ReadonlyArray<{
    readonly title: string
    readonly targets?: ReadonlyArray<{ readonly refId: string; readonly expr: string }>
  }>
}

/** Each query of the dashboard, under its panel's title and its letter. Those about a platform's replicas are left out. */
export const panelQueries: ReadonlyArray<{ readonly name: string; readonly expr: string }> = (
  JSON.parse(read("grafana/dashboard.json")) as Dashboard
).panels.flatMap(({ targets = [], title }) =>
  targets
    .filter(({ expr }) => !expr.includes("coterie_replicas_"))
    .map(({ expr, refId }) => ({ name: `${title} (${refId})`, expr }))
)
