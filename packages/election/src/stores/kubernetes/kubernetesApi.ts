/**
 * The two requests to an API server that leases are made of. It creates with PUT, so that a Role can be limited to one
 * Lease by name.
 */
import { monotonicMillis } from "@coterie/membership"
import { type Duration, Effect, Option, Schema } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { type HttpAnswer, makeEngineHttp } from "../../engines/EngineHttp.ts"
import type { LeaseStoreError } from "../LeaseStore.ts"
import { connectionsMax } from "../storeCall.ts"
import { type AccessOptions, findAccess } from "./kubernetesAccess.ts"
import { isLeaseObject, type LeaseDraft, type LeaseObject } from "./kubernetesLease.ts"

type Failure = LeaseStoreError["reason"]

/** The API server refused a write, most likely because another write came first. Only a new read tells. */
export class WriteRefused extends Schema.TaggedError<WriteRefused>()("WriteRefused", {
  detail: Schema.String
}) {}

/** Leases by the names of their objects. */
export interface KubernetesApi {
  /** The Lease as of now, linearizable; undefined when it or its namespace is missing. */
  get(name: string): Effect.Effect<LeaseObject | undefined, Failure>
  /** Creates or replaces the Lease, and returns it as it is then. */
  put(name: string, draft: LeaseDraft): Effect.Effect<LeaseObject, Failure | WriteRefused>
}

/** Annotations have at most 256 KiB, and JSON may spend six bytes on each of them. */
const responseBytesMax = 2 ** 21

/** The longest wait that a `Retry-After` gets. */
const retryAfterMillisMax = 10_000

/** Makes the requests of one account in one namespace. */
export const makeKubernetesApi = Effect.fnUntraced(function* (
  options: AccessOptions & { readonly timeout: Duration.Duration }
) {
  const { credentials, namespace, origin } = yield* findAccess(options)
  // The address of the cluster's own Service may be a public one, where no proxy leads.
  const http = yield* makeEngineHttp({
    hasFixedNodes: true,
    connections: connectionsMax,
    engine: "kubernetes",
    responseBytesMax,
    isDirect: options.url === undefined
  })
  let quietUntilMillis = 0

  const ask = Effect.fnUntraced(function* (name: string, draft?: LeaseDraft) {
    const waitMillis = quietUntilMillis - (yield* monotonicMillis)
    if (waitMillis > 0) yield* Effect.sleep(waitMillis)
    const proof = yield* credentials
    const answer = yield* http.ask(
      { origin, tls: proof && { ca: proof.ca, rejectUnauthorized: true } },
      {
        method: draft === undefined ? "GET" : "PUT",
        path: `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${name}`,
        headers: { ...headers, ...(proof && { authorization: `Bearer ${proof.token}` }) },
        ...(draft && { body: JSON.stringify({ ...draft, metadata: { ...draft.metadata, name } }) }),
        timeout: options.timeout
      }
    )
    const pauseMillis = Math.min(retryAfterMillisMax, 1000 * Number(answer.retryAfter))
    if (pauseMillis > 0) quietUntilMillis = (yield* monotonicMillis) + pauseMillis
    return answer
  })

  return {
    get: (name) =>
      Effect.flatMap(ask(name), (answer) =>
        // Any other server answers 404 too, but not with a Status.
        answer.status === 404 && Option.isSome(decodeStatus(answer.body)) ? Effect.undefined : leaseIn(answer, name)
      ),
    put: (name, draft) =>
      Effect.flatMap(ask(name, draft), (answer): ReturnType<KubernetesApi["put"]> =>
        // Of several requests that create one Lease, the losers get 422.
        answer.status === 409 || answer.status === 422
          ? Effect.fail(new WriteRefused({ detail: detailOf(answer) }))
          : leaseIn(answer, name)
      )
  } satisfies KubernetesApi
})

const headers = { accept: "application/json", "content-type": "application/json", "user-agent": "coterie" }

const decodeJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

const leaseIn = (answer: HttpAnswer, name: string): Effect.Effect<LeaseObject, Failure> => {
  const found = Option.getOrUndefined(decodeJson(answer.body))
  return answer.status < 300 && isLeaseObject(found) ? Effect.succeed(found) : Effect.fail(failureOf(answer, name))
}

const failureOf = (answer: HttpAnswer, name: string): Failure => {
  const { status } = answer
  const detail = detailOf(answer)
  // Admission policies, quotas, a namespace that is being deleted and proxies answer 403 too.
  const lacksRole = status === 403 && /cannot \w+ resource "leases"/.test(detail)
  if (lacksRole)
    return new Unauthorized({
      detail: `${detail}; the account needs a Role with get, create and update on the Lease ${name}`
    })
  if (status === 401 || status === 403) return new Unauthorized({ detail })
  if (status === 429 || status >= 500) return new Unavailable({ detail })
  return new ProtocolViolation({
    detail: status < 300 ? `the response is not a Lease; ${detail}` : detail
  })
}

const decodeStatus = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ kind: Schema.Literal("Status"), message: Schema.String }))
)

/** Most refusals are a Status; 429 is plain text. */
const detailOf = ({ body, status }: HttpAnswer): string => {
  const message = Option.getOrUndefined(decodeStatus(body))?.message
  // What is no Status may come from a proxy.
  const who = message === undefined ? "it" : "the API server"
  return `${who} answered ${status}: ${(message ?? body).trim().replaceAll(/\s+/g, " ").slice(0, 400)}`
}
