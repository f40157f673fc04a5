/** Where the API server is and how to prove who we are: from the pod, unless an option says otherwise. */
import { readFile } from "node:fs/promises"
import process from "node:process"

import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Predicate } from "effect"

import { Unauthorized } from "../../ConsensusGroups.ts"
import { asciiLines } from "../asciiLines.ts"

/** Where the kubelet puts the files of the pod's ServiceAccount. */
const accountDirectory = "/var/run/secrets/kubernetes.io/serviceaccount"

/** What may be set instead of the pod's own values. */
export interface AccessOptions {
  readonly url?: string
  readonly namespace?: string
  readonly tokenFile?: string
  readonly caFile?: string
}

/** The way to one namespace of an API server. */
export interface KubernetesAccess {
  readonly origin: string
  readonly namespace: string
  /** The token and the CA as their files have them now, because the kubelet rotates both. Undefined over plain HTTP. */
  readonly credentials: Effect.Effect<{ readonly token: string; readonly ca: string } | undefined, Unauthorized>
}

/** Finds the API server. Outside a pod, and where a file cannot be read, that is a defect (`OptionInvalid`). */
export const findAccess = Effect.fnUntraced(function* (options: AccessOptions) {
  const { caFile = `${accountDirectory}/ca.crt`, tokenFile = `${accountDirectory}/token` } = options
  const origin = options.url ?? podOrigin()
  if (origin === undefined) return yield* refuse("url", outsidePod)
  const isPlain = origin.startsWith("http:")
  if (isPlain && (options.tokenFile ?? options.caFile) !== undefined)
    return yield* refuse("url", "url must begin with https when tokenFile or caFile is set")
  const credentials = isPlain
    ? Effect.undefined
    : Effect.all({ token: read("tokenFile", tokenFile), ca: read("caFile", caFile) })
  const orRefuse = Effect.catch(({ detail, option }: Unreadable) => refuse(option, detail))
  yield* orRefuse(credentials)
  return {
    origin: new URL(origin).origin,
    namespace: options.namespace ?? (yield* orRefuse(read("namespace", `${accountDirectory}/namespace`))),
    credentials: Effect.mapError(credentials, ({ detail }) => new Unauthorized({ detail }))
  } satisfies KubernetesAccess
})

const outsidePod =
  "this process is not in a pod (KUBERNETES_SERVICE_HOST is not set); elsewhere, run kubectl proxy and use kubernetes:http://127.0.0.1:8001?namespace=NAME"

const podOrigin = (): string | undefined => {
  const { KUBERNETES_SERVICE_HOST: host = "", KUBERNETES_SERVICE_PORT: port = "443" } = process.env
  const origin = `https://${formatHostPort({ host, port: Number(port) })}`
  return host !== "" && URL.canParse(origin) ? origin : undefined
}

interface Unreadable {
  readonly option: string
  readonly detail: string
}

const read = (option: string, file: string): Effect.Effect<string, Unreadable> => {
  const remedy = file.startsWith(accountDirectory)
    ? `; give the pod automountServiceAccountToken: true, or set ${option}`
    : ""
  const unreadable = (why: unknown) => ({ option, detail: `cannot read ${file} (${String(why)})${remedy}` })
  return Effect.tryPromise({
    try: async () => asciiLines(await readFile(file)).trim(),
    catch: (cause) => unreadable(Predicate.hasProperty(cause, "code") ? cause.code : cause)
  }).pipe(
    Effect.filterOrFail(
      (text) => text !== "",
      () => unreadable("it is empty")
    )
  )
}

const refuse = (option: string, detail: string) =>
  Effect.die(new OptionInvalid({ of: "store/kubernetes", option, detail }))
