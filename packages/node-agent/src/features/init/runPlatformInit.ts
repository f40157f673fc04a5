/** `coterie init --platform`. It contacts no machine, because no engine runs yet. */
import { basename, dirname, isAbsolute, join } from "node:path"

import { listed, plural, shellLine } from "@coterie/election/rules"
import { Effect, Option, Schema } from "effect"
import { parse } from "yaml"

import { noteLines } from "../../cli/print/describeProblems.ts"
import { type Paint, printReport } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { newToken, tokenLine } from "../../config/files/apiTokens.ts"
import { jsonSchemaText } from "../../config/jsonSchema.ts"
import { newSwimKey } from "../../config/sections/swimKey.ts"
import { shapeAt } from "../../config/sources/schemaKeys.ts"
import type { Feature } from "../../Feature.ts"
import { configSchema } from "../../runtime/configSchema.ts"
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
import { confiningUnit } from "./systemdUnit.ts"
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
  const { account, cluster, confines, createsCa, places, tls } = platform
  const inFolder = (name: string) => join(flags.folder, name)
  const fileOf = (id: string) => inFolder(createsCa ? join(id, configFile) : `coterie-${id}.yaml`)
  const configs = places.map((place) => ({ path: fileOf(place.id), text: platformText(platform, place) }))
  for (const { text } of configs) yield* checkWritten(schema, parse(text))
  const token = newToken()
  const tokenFile = inFolder("operator.token")
  const secrets = Object.entries({
    [keysFile]: `${newSwimKey()}\n`,
    [tokensFile]: `${tokenLine(token, operator)}\n`,
    ...account?.files
  }).map(([path, text]) => ({ path, text, isSecret: true }))
  const common = [
    ...secrets,
    { path: schemaFile, text: jsonSchemaText(schema) },
    // The unit that we ship forbids what bubblewrap does. A machine's directory has a unit anyway.
    ...(confines && !createsCa ? [{ path: unitFile, text: confiningUnit }] : [])
  ]
  const withCa = createsCa ? yield* Effect.promise(() => import("./tlsLayout.ts")) : undefined
  const files =
    withCa === undefined
      ? [...configs, ...Array.from(common, (file) => ({ ...file, path: inFolder(file.path) }))]
      : yield* withCa.tlsLayout(flags.folder, platform, common)
  const ownSecrets = [
    { path: tokenFile, text: `${token}\n`, isSecret: true },
    ...(account?.client
      ? [{ path: inFolder(clientPasswordFile), text: `${account.client.password}\n`, isSecret: true }]
      : [])
  ]
  yield* writeAll([...files, ...ownSecrets])
  const report = {
    schema: "init-platform/v1",
    engine: platform.kind,
    agents: places.map(({ apiPort, host, id }) => ({
      id,
      host,
      file: fileOf(id),
      endpoint: tls === undefined ? `127.0.0.1:${apiPort}` : `https://${host}:${apiPort}`
    })),
    shared: createsCa ? [] : secrets.map(({ path }) => inFolder(path)),
    tokenFile,
    notes: [
      ...(tls === undefined ? [noTls] : []),
      ...(confines ? [confineNote(createsCa ? undefined : inFolder(unitFile))] : []),
      ...(createsCa ? authFileNotes(flags) : []),
      ...(yield* earlierStateNotes(cluster, places))
    ]
  } as const
  yield* printReport(PlatformReport, report, (paint) =>
    withCa === undefined
      ? [...describePlatform(report, platform, paint), ...clientLines(flags.folder, platform)]
      : [
          ...withCa.describeTlsLayout(flags.folder, places, tokenFile),
          ...clientLines(flags.folder, platform),
          ...noteLines(report.notes, paint)
        ]
  )
})

const operator = { name: "operator", role: "operator" } as const

const noTls =
  "the replicas have no TLS, so anyone who reaches their ports can read and write; without --plaintext, init sets it up"

const unitFile = "coterie.service"

const clientPasswordFile = "client.password"

const confineNote = (unit: string | undefined) =>
  `install the package bubblewrap on each machine, which confines the replicas${unit === undefined ? "" : `; under systemd, use the unit ${unit}`}`

const clientLines = (folder: string, { account, clientCommands, createsCa, tls }: Platform): ReadonlyArray<string> => {
  const inFolder = (name: string) => join(folder, name)
  const files = tls && {
    ca: createsCa ? inFolder("ca.pem") : basename(tls.ca),
    cert: createsCa ? inFolder("client.pem") : "client.pem",
    key: createsCa ? inFolder("client.key") : "client.key"
  }
  const user = account?.client && `"${account.client.username}:$(${shellLine(["cat", inFolder(clientPasswordFile)])})"`
  const commands = clientCommands?.("coterie group address NAME", files, user) ?? []
  const title =
    tls === undefined || createsCa ? "Connect a client:" : "Connect a client, with a certificate of your CA:"
  return commands.length === 0 ? [] : [title, ...commands.map((line) => `  ${line}`)]
}

const authFileNotes = ({ authFile }: InitFlags): ReadonlyArray<string> =>
  Option.toArray(authFile)
    .filter((path) => dirname(path) !== usualHome)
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
    confines: flags.confine || engine.address?.needsConfinement === true,
    account,
    tls,
    createsCa: tls !== undefined && Option.isNone(flags.tlsCa),
    clientCommands: engine.address?.clientCommands?.bind(engine.address),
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
  if (flags.plaintext && (flags.tls || given.length > 0))
    return yield* usage("--plaintext switches TLS off, so it takes no --tls, --tls-ca, --tls-cert or --tls-key")
  if (given.length === 0) return flags.plaintext ? undefined : tlsFilesIn(usualHome)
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
  const access = tls === undefined ? [] : [`COTERIE_CA_FILE=${basename(tls.ca)}`, `COTERIE_TOKEN_FILE=${tokenFile}`]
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
    `  ${shellLine(["export", `COTERIE_ENDPOINT=${agents[0]?.endpoint}`, ...access])}`,
    "  coterie group create NAME"
  ]
}
