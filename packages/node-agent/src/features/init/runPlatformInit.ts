/** `coterie init --platform`. It contacts no machine, because no engine runs yet. */
import { basename, dirname, isAbsolute, join } from "node:path"

import { listed, plural, shellLine } from "@coterie/election/rules"
import { Effect, Option, Schema } from "effect"
import { parse } from "yaml"

import { noteLines } from "../../cli/print/describeProblems.ts"
import { type Paint, printReport } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { configSchema } from "../../config/configSchema.ts"
import { newToken, tokenLine } from "../../config/files/apiTokens.ts"
import { jsonSchemaText } from "../../config/jsonSchema.ts"
import { newSwimKey } from "../../config/sections/swimKey.ts"
import { shapeAt } from "../../config/sources/schemaKeys.ts"
import type { Feature } from "../../Feature.ts"
import { checkWritten, hostIn, split, usage } from "./checkInput.ts"
import { keysFile, schemaFile } from "./configText.ts"
import { agentPlaces } from "./core/agentPlaces.ts"
import { isLocal } from "./findMembers.ts"
import type { InitFlags } from "./flags.ts"
import { withListeners } from "./listenHost.ts"
import { configFile, tlsFilesIn, usualHome } from "./machinePaths.ts"
import { platformAccount } from "./platformAccount.ts"
import { type Platform, platformText, tokensFile } from "./platformText.ts"
import { earlierStateNotes, leaderAdvice, replaceLines } from "./runInit.ts"
import { writeAll } from "./writeAll.ts"

const PlatformReport = Schema.Struct({
  schema: Schema.Literal("init-platform/v1"),
  engine: Schema.String,
  agents: Schema.Array(
    Schema.Struct({ id: Schema.String, host: Schema.String, file: Schema.String, endpoint: Schema.String })
  ),
  /** The files that every machine needs besides its own. */
  shared: Schema.Array(Schema.String),
  /** The file with an operator's token, which no machine needs. */
  tokenFile: Schema.String,
  notes: Schema.Array(Schema.String)
})

/** Writes the files, and prints the next step. */
export const runPlatformInit = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: InitFlags) {
  const schema = configSchema(features)
  if (shapeAt(schema, ["replicas", "host"]) === undefined)
    return yield* usage("--platform needs the built-in host, which this program lacks")
  const platform = yield* readPlatform(features, flags)
  const { cluster, places, tls } = platform
  const inFolder = (name: string) => join(flags.folder, name)
  const fileOf = (id: string) => inFolder(flags.tls ? join(id, configFile) : `coterie-${id}.yaml`)
  const configs = places.map((place) => ({ path: fileOf(place.id), text: platformText(platform, place) }))
  for (const { text } of configs) yield* checkWritten(schema, parse(text))
  const token = newToken()
  const tokenFile = inFolder("operator.token")
  const secrets = Object.entries({
    [keysFile]: `${newSwimKey()}\n`,
    [tokensFile]: `${tokenLine(token, operator)}\n`,
    ...platform.account?.files
  }).map(([path, text]) => ({ path, text, isSecret: true }))
  const common = [...secrets, { path: schemaFile, text: jsonSchemaText(schema) }]
  const withCa = flags.tls ? yield* Effect.promise(() => import("./tlsLayout.ts")) : undefined
  const files =
    withCa === undefined
      ? [...configs, ...Array.from(common, (file) => ({ ...file, path: inFolder(file.path) }))]
      : yield* withCa.tlsLayout(flags.folder, platform, common)
  yield* writeAll([...files, { path: tokenFile, text: `${token}\n`, isSecret: true }])
  const report = {
    schema: "init-platform/v1",
    engine: platform.kind,
    agents: places.map(({ apiPort, host, id }) => ({
      id,
      host,
      file: fileOf(id),
      endpoint: tls === undefined ? `127.0.0.1:${apiPort}` : `https://${host}:${apiPort}`
    })),
    shared: flags.tls ? [] : secrets.map(({ path }) => inFolder(path)),
    tokenFile,
    notes: [
      ...(tls === undefined ? [noTls] : []),
      ...(flags.confine ? [confineNote(flags.tls)] : []),
      ...authFileNotes(flags),
      ...(yield* earlierStateNotes(cluster, places))
    ]
  } as const
  yield* printReport(PlatformReport, report, (paint) =>
    withCa === undefined
      ? describePlatform(report, platform, paint)
      : [...withCa.describeTlsLayout(flags.folder, places, tokenFile), ...noteLines(report.notes, paint)]
  )
})

const operator = { name: "operator", role: "operator" } as const

const noTls = "the replicas have no TLS, so anyone who reaches their ports can read and write; --tls sets it up"

const confineNote = (hasUnit: boolean) =>
  `install bubblewrap on each machine${hasUnit ? "" : "; in coterie.service, set RestrictNamespaces=user mnt, add @mount to SystemCallFilter, and remove RestrictSUIDSGID"}`

const authFileNotes = ({ authFile, tls }: InitFlags): ReadonlyArray<string> =>
  Option.toArray(authFile)
    .filter((path) => tls && dirname(path) !== usualHome)
    .map((path) => `on each machine, move ${basename(path)} from its directory to ${path}`)

const readPlatform = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: InitFlags) {
  const kinds = features.flatMap(({ engines = {} }) => Object.entries(engines))
  const fitting = new Map(kinds.filter(([, { address }]) => address?.profileFlags !== undefined))
  const kind = Option.getOrElse(flags.platform, () => "")
  const engine = fitting.get(kind)
  if (engine === undefined) return yield* usage(`--platform must be ${listed([...fitting.keys()].toSorted(), "or")}`)
  const tls = yield* readTls(flags)
  const account = yield* platformAccount(engine.address?.account, Option.getOrUndefined(flags.authFile))
  return {
    cluster: Option.getOrElse(flags.cluster, () => kind),
    kind,
    places: yield* readPlaces(flags),
    directory: Option.getOrElse(flags.replicaDirectory, () => "/var/lib/coterie/replicas"),
    // The agent may be unable to write beside a directory that the operator has chosen.
    backupDirectory: join(
      Option.getOrElse(flags.replicaDirectory, () => "/var/lib/coterie"),
      "backups"
    ),
    ports: Option.getOrElse(flags.replicaPorts, () => "20000-29999"),
    program: Option.getOrUndefined(flags.program),
    flags: [...(engine.address?.profileFlags?.(tls) ?? []), ...(account?.flags ?? [])],
    defragments: engine.address?.needsDefragmentation === true,
    confines: flags.confine,
    account,
    tls,
    settings: [...replaceLines(features, true), ...(leaderAdvice(features)?.settings ?? [])]
  } satisfies Platform
})

/** The files are on the machines, so they cannot be read here. */
const readTls = Effect.fnUntraced(function* (flags: InitFlags) {
  const { addresses, config, endpoint, passwordFile, urls, username } = flags
  if ([...urls, ...addresses, ...endpoint].length > 0 || [config, username, passwordFile].some(Option.isSome))
    return yield* usage(
      "--platform contacts no engine, so it takes no address, configuration or credentials; it sets the agents' account up itself, for rqlite with --auth-file"
    )
  const given = [flags.tlsCa, flags.tlsCert, flags.tlsKey].filter(Option.isSome).map(({ value }) => value)
  const [ca, cert, key] = given
  if (given.length === 0) return flags.tls ? tlsFilesIn(usualHome) : undefined
  if (flags.tls)
    return yield* usage("--tls creates a CA, and --tls-ca, --tls-cert and --tls-key are for your own; choose one way")
  if (ca === undefined || cert === undefined || key === undefined)
    return yield* usage("--platform needs --tls-ca, --tls-cert and --tls-key together")
  const relative = given.find((path) => !isAbsolute(path))
  if (relative !== undefined)
    return yield* usage(`expected the absolute path that the file has on the machines, got ${relative}`)
  return { ca, cert, key }
})

const readPlaces = Effect.fnUntraced(function* ({ nodes, port }: InitFlags) {
  const members = yield* Effect.forEach(nodes.map(split), ([name, address]) =>
    address === undefined
      ? Effect.fail(usage(`expected --node ID=HOST, such as n1=10.0.0.1, got ${name}`))
      : Effect.map(hostIn(address), (host) => ({ name, host, url: "" }))
  )
  if (members.length < 3) return yield* usage("a platform needs at least three machines; name each with --node ID=HOST")
  const twice = members.find(({ host }, index) => members.findIndex((one) => one.host === host) < index)
  if (twice !== undefined) return yield* usage(`two nodes have the host ${twice.host}; each needs its own`)
  if (new Set(members.map(({ host }) => isLocal(host))).size > 1)
    return yield* usage("other machines cannot reach a loopback address; give each node its network address")
  const places = agentPlaces(members, port, isLocal)
  const misnamed = places.find(({ id, name }) => id !== name)
  if (misnamed !== undefined)
    return yield* usage(
      `expected distinct ids of up to 60 letters, digits and ._-, got ${JSON.stringify(misnamed.name)}`
    )
  return yield* withListeners(places)
})

const describePlatform = (
  { agents, notes, shared, tokenFile }: typeof PlatformReport.Type,
  { tls }: Platform,
  paint: Paint
): ReadonlyArray<string> => {
  const access = tls === undefined ? [] : ["--ca-file", basename(tls.ca), "--token-file", tokenFile]
  return [
    `wrote ${plural(agents.length, "configuration")}, ${listed([...shared, tokenFile])}`,
    ...noteLines(notes, paint),
    "",
    ...tableLines(
      ["FILE", "HOST", "ENDPOINT"].map(paint.strong),
      agents.map(({ endpoint, file, host }) => [file, host, endpoint])
    ),
    "",
    `Copy each file to its machine, together with ${listed(shared)}, and start its agent there:`,
    ...agents.map(({ file }) => `  coterie agent -c ${shellLine([file])}`),
    ...(tls === undefined
      ? []
      : [
          `Each machine needs ${tls.ca}, and its own certificate for servers and clients in ${tls.cert} and ${tls.key}.`
        ]),
    `Keep ${tokenFile} to yourself. Then create a group, ${tls === undefined ? `on ${agents[0]?.id}` : `with a copy of ${basename(tls.ca)} in this directory`}:`,
    `  ${shellLine(["coterie", "--endpoint", agents[0]?.endpoint ?? "", ...access])} group create NAME`
  ]
}
