/** The JSON gateway of etcd members, able to ask for the routes of its type only, with a token where there is a user. */
import { monotonicMillis } from "@coterie/membership"
import { Data, type Duration, Effect, Redacted, Semaphore } from "effect"

import {
  callersTimeout,
  type EngineHttp,
  type HttpAnswer,
  type HttpQuestion,
  type Silence,
  within
} from "../EngineHttp.ts"
import type { EngineTls } from "../optionFields.ts"
import { type EtcdFailure, etcdFailure } from "./core/etcdAnswers.ts"
import type { EtcdAuth } from "./EtcdOptions.ts"
import { decodeToken } from "./replies.ts"

/**
 * Everything that the driver of groups ever asks of etcd, always with POST; a call that changes a cluster's members
 * cannot be written.
 */
export type EtcdRoute =
  | "/v3/auth/authenticate"
  | "/v3/cluster/member/list"
  | "/v3/maintenance/status"
  | "/v3/maintenance/transfer-leadership"

export interface EtcdRequest<Route extends string = EtcdRoute> {
  readonly path: Route
  readonly body: Readonly<Record<string, unknown>>
  /** Deadline of the call, a new token included. */
  readonly timeout: Duration.Duration
  /** A member that knows no leader says so at once, instead of waiting for one. Default false. */
  readonly needsLeader?: boolean
}

/** The local member of a cluster, and who asks it. */
export interface EtcdEndpoint {
  readonly origin: string
  readonly auth: EtcdAuth | undefined
  readonly tls: EngineTls | undefined
}

/** etcd responded with an error. */
export class EtcdRefused extends Data.TaggedError("EtcdRefused")<{ readonly failure: EtcdFailure }> {}

/** The members of one cluster, as one user asks them; a success is the body of the answer. */
export interface EtcdClient<Route extends string = EtcdRoute> {
  /** Asks the member at this origin. */
  readonly ask: (origin: string, request: EtcdRequest<Route>) => Effect.Effect<string, EtcdRefused | Silence>
  /** The same over a connection that is already open, and how long that took. */
  readonly time: (
    origin: string,
    request: EtcdRequest<Route>
  ) => Effect.Effect<readonly [Duration.Duration, string], EtcdRefused | Silence>
}

/** How long the local member has to give a token before other members are asked too. */
const localHeadStart = "500 millis"

/**
 * Makes the client of the cluster that the local member belongs to. `others` are the origins that may give a token in
 * its place.
 */
export const makeEtcdClient = <Route extends string = EtcdRoute>(
  http: EngineHttp,
  { auth, origin: local, tls }: EtcdEndpoint,
  others: () => ReadonlyArray<string> = () => []
): EtcdClient<Route> => {
  const authenticate = (user: EtcdAuth) => {
    const path = "/v3/auth/authenticate"
    const body = { name: user.username, password: Redacted.value(user.password) }
    const at = (origin: string) =>
      http
        .ask({ origin, tls }, question({ path, body }, ""))
        .pipe(Effect.flatMap(bodyOf(path)), Effect.flatMap(decodeToken))
    const standIns = others().filter((origin) => origin !== local)
    if (standIns.length === 0) return at(local)
    // One member's failure to respond must not be blamed on another, so only a token or a refusal ends the race.
    const answered = (origin: string) => Effect.catchIf(at(origin), isTransient, () => Effect.never)
    return Effect.raceAllFirst([
      answered(local),
      ...standIns.map((origin) => Effect.delay(answered(origin), localHeadStart))
    ])
  }
  const withToken =
    auth === undefined ? withoutToken : makeSession(rememberingRefusal(Effect.suspend(() => authenticate(auth))))
  return {
    ask: (origin, request) =>
      withToken(request.timeout, (token) =>
        http.ask({ origin, tls }, question(request, token)).pipe(Effect.flatMap(bodyOf(request.path)))
      ),
    time: (origin, request) =>
      withToken(request.timeout, (token) =>
        http
          .time({ origin, tls }, question(request, token))
          .pipe(
            Effect.flatMap(([took, answer]) =>
              Effect.map(bodyOf(request.path)(answer), (body) => [took, body] as const)
            )
          )
      )
  }
}

const isTransient = (error: EtcdRefused | Silence): boolean =>
  error._tag !== "EtcdRefused" || error.failure._tag === "Unavailable"

/** Runs a call with a token; an empty one is none. */
type WithToken = <A>(
  timeout: Duration.Duration,
  call: (token: string) => Effect.Effect<A, EtcdRefused | Silence>
) => Effect.Effect<A, EtcdRefused | Silence>

const withoutToken: WithToken = (timeout, call) => within(timeout)(call(""))

type Authenticate = Effect.Effect<string, EtcdRefused | Silence>

const refusalMillis = 5000

/**
 * Each attempt costs etcd a bcrypt hash, so a wrong password that is sent with every call would starve its other
 * clients.
 */
const rememberingRefusal = (authenticate: Authenticate): Authenticate => {
  let last: { readonly error: EtcdRefused; readonly atMillis: number } | undefined
  const remember = (error: EtcdRefused | Silence) =>
    Effect.map(monotonicMillis, (atMillis) => {
      if (error._tag === "EtcdRefused" && error.failure._tag === "Unauthorized") last = { error, atMillis }
    })
  return Effect.flatMap(monotonicMillis, (now) =>
    last !== undefined && now - last.atMillis < refusalMillis
      ? Effect.fail(last.error)
      : Effect.tapError(authenticate, remember)
  )
}

/**
 * Keeps the token of one user. etcd forgets tokens that nobody used for five minutes and all of them when users change,
 * so a refused one is renewed once and the call, which then did nothing, is made again.
 */
const makeSession = (authenticate: Authenticate): WithToken => {
  const mutex = Semaphore.makeUnsafe(1)
  let current: string | undefined
  const renew = (refused: string | undefined) =>
    Effect.suspend(() =>
      // Whoever waited for another call's renewal takes its token.
      current !== undefined && current !== refused
        ? Effect.succeed(current)
        : authenticate.pipe(
            Effect.catchTag("EtcdRefused", (error) =>
              error.failure._tag === "AuthDisabled" ? Effect.succeed("") : Effect.fail(error)
            ),
            Effect.tap((token) => Effect.sync(() => (current = token)))
          )
    ).pipe(mutex.withPermits(1))
  const token = Effect.suspend(() => (current === undefined ? renew(undefined) : Effect.succeed(current)))
  return (timeout, call) =>
    Effect.flatMap(token, (used) =>
      call(used).pipe(
        Effect.catchTag("EtcdRefused", (error) =>
          // Once authentication is switched on, a call without a token counts as the user that its certificate names.
          error.failure._tag === "TokenRefused" || (used === "" && error.failure._tag === "Unauthorized")
            ? Effect.flatMap(renew(used), call)
            : Effect.fail(error)
        )
      )
    ).pipe(within(timeout))
}

const question = ({ body, needsLeader, path }: Omit<EtcdRequest<string>, "timeout">, token: string): HttpQuestion => ({
  method: "POST",
  path,
  headers: {
    "content-type": "application/json",
    ...(token === "" ? {} : { authorization: token }),
    ...(needsLeader === true ? { "grpc-metadata-hasleader": "true" } : {})
  },
  body: JSON.stringify(body),
  isRead: /\/(authenticate|hashkv|list|range|status)$/.test(path),
  passwords: typeof body["password"] === "string" ? [body["password"]] : [],
  timeout: callersTimeout
})

const bodyOf =
  (path: string) =>
  (answer: HttpAnswer): Effect.Effect<string, EtcdRefused> => {
    const failure = etcdFailure(path, answer)
    return failure === undefined ? Effect.succeed(answer.body) : Effect.fail(new EtcdRefused({ failure }))
  }
