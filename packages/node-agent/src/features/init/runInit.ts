/** `coterie init`. */
import { join } from "node:path"

import { listed, plural, shellLine } from "@coterie/election/rules"
import { Effect, Option, Redacted, References, Schema } from "effect"

import { usageError } from "../../cli/exit.ts"
import { noteLines } from "../../cli/print/describeProblems.ts"
import { note, type Paint, printReport } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { earlierState } from "../../config/files/stateFolder.ts"
import { jsonSchemaText } from "../../config/jsonSchema.ts"
import { newSwimKey } from "../../config/sections/swimKey.ts"
import { atAnyMember } from "../../direct/contact/atAnyMember.ts"
import { isSocket } from "../../direct/contact/core/target.ts"
import { openNode } from "../../direct/contact/openNode.ts"
import { readEndpoints } from "../../direct/contact/readEndpoints.ts"
import type { Access, InitAdvice } from "../../engines/EngineAddress.ts"
import type { Feature } from "../../Feature.ts"
import { configSchema } from "../../runtime/configSchema.ts"
import { configText, keysFile, schemaFile } from "./configText.ts"
import { agentPlaces } from "./core/agentPlaces.ts"
import { findMembers, isLocal } from "./findMembers.ts"
import type { InitFlags } from "./flags.ts"
import { withListeners } from "./listenHost.ts"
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

const needsTcp = "agents reach an engine over TCP; give HOST:PORT in place of the Unix socket"

/** Writes the files, and prints the next step. */
export const runInit = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: InitFlags) {
    if (
      flags.nodes.length > 0 ||
      [flags.authFile, flags.program, flags.replicaDirectory, flags.replicaPorts].some(Option.isSome)
    )
      return yield* usageError(
        "--node, --auth-file, --program, --replica-directory and --replica-ports need --platform ENGINE"
      )
    if (flags.tls) return yield* usageError("--tls needs --platform ENGINE; for a running engine, give --tls-ca")
    if (flags.plaintext || flags.confine) return yield* usageError("--plaintext and --confine need --platform ENGINE")
    const { endpoints } = yield* readEndpoints(features, flags)
    if (endpoints.targets.some(isSocket)) return yield* usageError(needsTcp)
    const contact = yield* atAnyMember(endpoints, Effect.succeed)
    for (const remark of contact.remarks) yield* note(`coterie: ${remark}`)
    const { kind } = contact
    const session = yield* openNode(contact, contact.url)
    const { members, notes } = yield* findMembers(contact, session)
    const advice = kind.address.advice ?? (session.groups && leaderAdvice(features))
    const places = yield* withListeners(agentPlaces(members.slice(0, agentsMax), flags.port, isLocal))
    const { access, secrets } = withSecretsInFiles(contact.access)
    const fleet = {
      cluster: Option.getOrElse(flags.cluster, () => kind.name),
      kind: kind.name,
      backendAt: (url: string) => kind.address.configFor(url, access, contact.urls),
      settings: [...replaceLines(features, flags.allowsReplace), ...(advice?.settings ?? [])],
      places
    }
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
      engine: kind.name,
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
        ...(yield* earlierStateNotes(fleet.cluster, places)),
        ...notes
      ]
    } as const
    yield* printReport(InitReport, report, (paint) => describeInit(report, advice, paint))
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None")
)

/** Warns if agents with these names have run on this machine. */
export const earlierStateNotes = (cluster: string, places: ReadonlyArray<{ readonly id: string }>) =>
  Effect.map(
    earlierState(
      cluster,
      places.map(({ id }) => id)
    ),
    (earlier) =>
      earlier === undefined
        ? []
        : [
            `the new agents would take over the voters and drains of earlier ones, from ${earlier}; delete that directory if those agents are gone for good, or else choose another --cluster`
          ]
  )

/** An agent without the feature `locality` would refuse its section. */
export const leaderAdvice = (features: ReadonlyArray<Feature>): InitAdvice | undefined =>
  features.some(({ config = {} }) => "locality" in config)
    ? {
        settings: ["locality:", "  mode: advise # `advise` only says what it would do; `act` transfers leadership"],
        command: "decisions"
      }
    : undefined

/** Likewise for the feature `decommission`. */
export const replaceLines = (features: ReadonlyArray<Feature>, allowsReplace: boolean): ReadonlyArray<string> =>
  features.some(({ config = {} }) => "decommission" in config)
    ? [
        `${allowsReplace ? "" : "# "}decommission: { enabled: true } # lets \`coterie replace\` and \`decommission\` change members`
      ]
    : []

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

const describeInit = (
  { agents, notes, shared }: typeof InitReport.Type,
  advice: InitAdvice | undefined,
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
    ...agents.map(({ file }) => `  coterie agent -c ${shellLine([file])}`),
    "Then see what they advise:",
    `  coterie ${at} status`,
    ...(advice === undefined ? [] : [`  coterie ${at} ${advice.command}`]),
    `  or open http://${agents[0]?.endpoint}/ui`,
    ...(advice === undefined
      ? []
      : ['To let them act, set "mode: act" in each file, and run coterie reload for each agent.'])
  ]
}
