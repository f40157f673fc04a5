/** `coterie init`. */
import { join } from "node:path"

import { Effect, Option, Redacted, References, Schema } from "effect"

import { noteLines } from "../../../cli/print/describeProblems.ts"
import { type Paint, printReport } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { configSchema } from "../../../config/configSchema.ts"
import { jsonSchemaText } from "../../../config/jsonSchema.ts"
import { newSwimKey } from "../../../config/sections/swimKey.ts"
import { listed, plural } from "../../../core/listed.ts"
import type { Feature } from "../../../Feature.ts"
import type { InitFlags } from "../commands.ts"
import { makeContact } from "../contact/makeContact.ts"
import type { Access } from "../contact/readLogin.ts"
import { agentPlaces } from "../core/agentPlaces.ts"
import { configText, keysFile, schemaFile } from "./configText.ts"
import { findMembers, isLocal } from "./findMembers.ts"
import { type NewFile, writeAll } from "./writeAll.ts"

const InitReport = Schema.Struct({
  schema: Schema.Literal("init/v1"),
  engine: Schema.String,
  agents: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      host: Schema.String,
      file: Schema.String,
      endpoint: Schema.String,
      backend: Schema.String
    })
  ),
  /** The files that every agent needs besides its own. */
  shared: Schema.Array(Schema.String),
  notes: Schema.Array(Schema.String)
})

/** The longest list that `membership.peers` takes. */
const agentsMax = 64

/** Writes the files, and prints the next step. */
export const runInit = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: InitFlags) {
    const contact = yield* makeContact(flags)
    const { kind } = contact
    const { members, obstacle } = yield* findMembers(contact)
    const places = agentPlaces(members.slice(0, agentsMax), flags.port, isLocal)
    const { access, secrets } = withSecretsInFiles(contact.access)
    const fleet = { cluster: Option.getOrElse(flags.cluster, () => kind), kind, access, places }
    const inFolder = (file: NewFile): NewFile => ({ ...file, path: join(flags.folder, file.path) })
    const fileOf = (id: string) => join(flags.folder, `coterie-${id}.yaml`)
    const shared = [{ path: keysFile, text: `${newSwimKey()}\n`, isSecret: true }, ...secrets].map(inFolder)
    yield* writeAll([
      ...places.map((place) => ({ path: fileOf(place.id), text: configText(fleet, place) })),
      ...shared,
      inFolder({ path: schemaFile, text: jsonSchemaText(configSchema(features)) })
    ])
    const report = {
      schema: "init/v1",
      engine: kind,
      agents: places.map(({ apiPort, host, id, url }) => ({
        id,
        host,
        file: fileOf(id),
        endpoint: `127.0.0.1:${apiPort}`,
        backend: url
      })),
      shared: [...shared.map(({ path }) => path), ...namedFiles(contact.access)],
      notes: [
        ...(members.length > agentsMax
          ? [
              `only the first ${agentsMax} of ${members.length} members have an agent; more need SWIM (membership.seeds)`
            ]
          : []),
        ...(kind === "nats" && access.system === undefined
          ? [
              `without the system account, init sees only the ${plural(members.length, "server")} that it can reach now; make sure that none is missing`
            ]
          : []),
        ...(obstacle === undefined ? [] : [`slots cannot move yet: ${obstacle}`]),
        ...(kind === "valkey" && access.password !== undefined
          ? [
              "before you set mode: act, give every server primaryauth and this user the right to move slots; docs/valkey.md lists both"
            ]
          : []),
        ...(kind === "valkey"
          ? ["the agents will turn on cluster-slot-stats-enabled on the servers (rebalancer.enableSlotStats)"]
          : [])
      ]
    } as const
    yield* printReport(InitReport, report, (paint) => describeInit(report, paint))
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None")
)

/** A secret that came in the URL gets a file of its own, so that the configurations can be shared. */
const withSecretsInFiles = (access: Access): { access: Access; secrets: ReadonlyArray<NewFile> } => {
  const name = access.token === undefined ? "password" : "token"
  const secret = access[name]
  if (secret === undefined || access[`${name}_file`] !== undefined) return { access, secrets: [] }
  const path = `coterie.${name}`
  return {
    access: { ...access, [`${name}_file`]: path },
    secrets: [{ path, text: `${Redacted.value(secret)}\n`, isSecret: true }]
  }
}

/** The operator's own files, to which the configurations refer. */
const namedFiles = ({ system = {}, tls, ...login }: Access): ReadonlyArray<string> =>
  [
    ...[login, system].flatMap((one) => [one.password_file, one.token_file, one.credentials_file]),
    tls?.ca,
    tls?.cert,
    tls?.key
  ].filter((path) => path !== undefined)

const forShell = (word: string): string =>
  /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`

const describeInit = (
  { agents, engine, notes, shared }: typeof InitReport.Type,
  paint: Paint
): ReadonlyArray<string> => {
  const at = `--endpoint ${agents[0]?.endpoint}`
  return [
    `wrote ${plural(agents.length, "configuration")}, ${keysFile} and ${schemaFile}`,
    ...noteLines(notes, paint),
    "",
    ...tableLines(
      ["FILE", "HOST", "BESIDE", "ENDPOINT"].map(paint.strong),
      agents.map(({ backend, endpoint, file, host }) => [file, host, backend, endpoint])
    ),
    "",
    agents.every(({ host }) => isLocal(host))
      ? "Start the agents on the engine's machine:"
      : `Copy each file to its host, together with ${listed(shared)}, and start its agent there:`,
    ...agents.map(({ file }) => `  coterie agent -c ${forShell(file)}`),
    "Then see what they advise:",
    `  coterie ${at} status`,
    `  coterie ${at} ${engine === "valkey" ? "rebalance" : "decisions"}`,
    `  or open http://${agents[0]?.endpoint}/ui`,
    'To let them act, set "mode: act" in each file, and run coterie reload for each agent.'
  ]
}
