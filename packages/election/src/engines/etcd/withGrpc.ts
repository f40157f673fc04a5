/**
 * HTTP to members of etcd that answers as their JSON gateway does, also where there is none to use: the member serves
 * HTTP elsewhere (`--listen-client-http-urls`), has no gateway (`--enable-grpc-gateway=false`), or its gateway refuses
 * our certificate for its CommonName.
 */
import { Duration, Effect, Result } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import {
  callersTimeout,
  type EngineHttp,
  type HttpAnswer,
  type HttpQuestion,
  type Silence,
  within
} from "../EngineHttp.ts"
import { isRefusedUnread } from "./core/etcdAnswers.ts"
import { gatewayAnswer, type GrpcCalls, grpcMethod, grpcRequest } from "./core/etcdGrpc.ts"

type Timed = readonly [Duration.Duration, HttpAnswer]

/**
 * Tries the gateway first, then gRPC, and begins with what a member answered last. `broken` collects the origins whose
 * gateway failed where gRPC worked.
 */
export const withGrpc = (http: EngineHttp, more?: GrpcCalls, broken?: Set<string>): EngineHttp => {
  const withoutGateway = new Set<string>()

  const exchange = Effect.fnUntraced(function* (
    origin: string,
    question: HttpQuestion,
    send: (question: HttpQuestion) => Effect.Effect<Timed, Silence>
  ) {
    const method = grpcMethod(question.path, more)
    if (method === undefined) return yield* send(question)
    const overGateway = send(question)
    const overGrpc = Effect.flatMap(send(grpcQuestion(question, method, more)), ([took, { grpc }]) =>
      grpc === undefined
        ? Effect.fail(new Unavailable({ detail: `${origin} does not speak gRPC` }))
        : Effect.succeed<Timed>([took, gatewayAnswer(question.path, grpc, more)])
    )
    const isKnown = withoutGateway.has(origin)
    const first = yield* Effect.result(isKnown ? overGrpc : overGateway)
    if (!mayAskAgain(question, first)) return yield* Effect.fromResult(first)
    const second = yield* Effect.result(isKnown ? overGateway : overGrpc)
    if (Result.isFailure(second) || isRefusedUnread(second.success[1])) return yield* Effect.fromResult(first)
    if (Result.isSuccess(first) && isCutFromGrpc(first.success[1]) && second.success[1].status === 200)
      broken?.add(origin)
    if (isKnown) withoutGateway.delete(origin)
    else withoutGateway.add(origin)
    return second.success
  })

  return {
    ask: (node, question) =>
      exchange(node.origin, question, (asked) =>
        Effect.map(http.ask(node, { ...asked, timeout: callersTimeout }), (answer): Timed => [Duration.zero, answer])
      ).pipe(
        Effect.map(([, answer]) => answer),
        within(question.timeout)
      ),
    time: (node, question) =>
      exchange(node.origin, question, (asked) => http.time(node, { ...asked, timeout: callersTimeout })).pipe(
        within(question.timeout)
      )
  }
}

const grpcQuestion = (
  { body, headers, path, timeout }: HttpQuestion,
  method: string,
  more?: GrpcCalls
): HttpQuestion => ({
  method: "POST",
  path: method,
  headers: { ...headers, "content-type": "application/grpc", te: "trailers" },
  body: grpcRequest(path, typeof body === "string" ? body : "{}", more),
  timeout
})

/**
 * Whether there may be no gateway, and the question can be asked again: it only reads, or was refused before anything
 * was done.
 */
const mayAskAgain = ({ path }: HttpQuestion, answer: Result.Result<Timed, Silence>): boolean => {
  const isRead = /\/(authenticate|hashkv|list|range|status)$/.test(path)
  return Result.isSuccess(answer)
    ? isRefusedUnread(answer.success[1]) || (isRead && isCutFromGrpc(answer.success[1]))
    : isRead && answer.failure._tag !== "TimedOut"
}

/** The gateway is a client of its member's gRPC port, with the server's certificate. etcd's own errors have a prefix. */
const isCutFromGrpc = ({ body, status }: HttpAnswer): boolean =>
  status === 503 && /"code":\s*14\b/.test(body) && !body.includes("etcdserver:")
