/** Finds out which kind of server listens at an address. It sends no credentials. */
import { connect, isIP, type Socket } from "node:net"
import { connect as connectSecurely, type ConnectionOptions } from "node:tls"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Deferred, Duration, Effect, Latch } from "effect"

import { CliFailure, exitCode, refusedError } from "../../cli/exit.ts"
import { explainTls } from "../../core/explainTls.ts"
import { isEnough, proxyIn, question, recognize, type Server } from "./core/greeting.ts"
import { anyOf, type FindableKind, isSocket, type Target, usualPorts } from "./core/target.ts"

/** What a server said until it had said enough, hung up, or the time was over. */
interface Heard {
  readonly answer: string
  /** The system's code if the connection failed; `ETIMEDOUT` when the time was over. */
  readonly error: string | undefined
  readonly isConnected: boolean
  /** The handshake of TLS succeeded. */
  readonly isEncrypted: boolean
}

interface Call {
  readonly tls: ConnectionOptions | undefined
  readonly request: string
  readonly timeout: Duration.Duration
}

const answerLengthMax = 262_144

const speaksHttp = ({ address }: FindableKind): boolean => "http" in address.schemes

const listen = Effect.fnUntraced(function* (target: Target, { timeout, request, tls }: Call) {
  const { address, host, port, scheme } = target
  const place = isSocket(target) ? { path: address } : { host, port, lookup }
  const socket = yield* Effect.acquireRelease(
    Effect.sync((): Socket =>
      tls ? connectSecurely({ ...place, ...tls, ...(isIP(host) === 0 && { servername: host }) }) : connect(place)
    ),
    (open) => Effect.sync(() => open.destroy())
  )
  const connected = Latch.makeUnsafe()
  const ended = Deferred.makeUnsafe<string | undefined>()
  const end = (error?: string) => void Deferred.doneUnsafe(ended, Effect.succeed(error))
  let answer = ""
  let isConnected = false
  let isEncrypted = false
  socket.setEncoding("utf8")
  socket.on("connect", () => {
    isConnected = true
    connected.openUnsafe()
  })
  socket.on("secureConnect", () => (isEncrypted = true))
  socket.on("data", (chunk: string) => {
    answer += chunk
    if (isEnough(answer) || answer.length > answerLengthMax) end()
  })
  socket.on("error", (error: NodeJS.ErrnoException) => end(error.code ?? error.message))
  socket.on("close", () => end())
  yield* Effect.gen(function* () {
    const [roundTrip] = yield* Effect.timed(connected.await)
    // A server such as NATS speaks first, and would log our request as an error.
    if (!tls && scheme?.kinds.every(speaksHttp) !== true) yield* Effect.sleep(20 + 2 * Duration.toMillis(roundTrip))
    socket.write(request)
  }).pipe(Effect.forkScoped)
  const error = yield* Effect.timeoutOrElse(Deferred.await(ended), {
    duration: timeout,
    orElse: () => Effect.succeed("ETIMEDOUT")
  })
  const heard: Heard = { answer, error, isConnected, isEncrypted }
  return heard
}, Effect.scoped)

/** A server that nothing identified, though it is there. */
export interface UnknownServer {
  readonly kind: undefined
  readonly isSecure: boolean
  /** It hung up without a word, as a port for peers does. */
  readonly hasHungUp: boolean
  /** What to tell the operator. */
  readonly failure: CliFailure
}

/** Tries plain text and TLS, the likelier one first. Fails if nothing listens, or the certificate is not trusted. */
export const identify = Effect.fnUntraced(function* (
  target: Target,
  kinds: ReadonlyArray<FindableKind>,
  { timeout, tls }: { readonly timeout: Duration.Duration; readonly tls: ConnectionOptions }
): Effect.fn.Return<Server | UnknownServer, CliFailure> {
  const isTlsFirst =
    target.scheme?.isSecure === true && !target.scheme.kinds.some(({ address }) => address.upgradesToTls === true)
  const attempts: Array<Heard & { readonly isSecure: boolean }> = []
  for (const isSecure of [isTlsFirst, !isTlsFirst]) {
    const call = { timeout, request: question(), tls: isSecure ? tls : undefined }
    const first = yield* listen(target, call)
    if (!first.isConnected) return yield* explainNoConnection(target, kinds, first.error)
    const distrust = isSecure ? explainTls(target, first.error) : undefined
    if (distrust !== undefined) return yield* refusedError(distrust)
    // A reverse proxy needs the host's name.
    const needsHost = first.answer.startsWith("HTTP/") && recognize(kinds, first.answer, isSecure) === undefined
    const heard = needsHost
      ? yield* listen(target, { ...call, request: question(isSocket(target) ? "localhost" : target.address) })
      : first
    const server = recognize(kinds, heard.answer, isSecure)
    if (server !== undefined) return server
    attempts.push({ ...heard, isSecure })
    if (isStalled(heard)) break
  }
  const isSecure = attempts.some(
    (attempt) =>
      isStalled(attempt) || (attempt.isSecure && !/^(ERR_SSL|EPROTO|ETIMEDOUT|ECONNRESET)/.test(attempt.error ?? ""))
  )
  const hasHungUp = attempts.every(({ answer }) => answer === "")
  return { kind: undefined, isSecure, hasHungUp, failure: explainUnknownServer(target, kinds, attempts) }
})

const unreachable = (problem: string, advice: string) =>
  new CliFailure({ code: exitCode.unreachable, detail: `${problem}; ${advice}`, problem })

const explainNoConnection = (
  { address, host }: Target,
  kinds: ReadonlyArray<FindableKind>,
  code: string | undefined
): CliFailure => {
  if (code === "ENOENT")
    return unreachable(`there is no Unix socket at ${address}`, "check the path, and that the server is running")
  if (code === "EACCES" && isSocket({ address }))
    return unreachable(`this user may not open ${address}`, "run the command as a user of the socket's group")
  if (code === "ECONNREFUSED")
    return unreachable(
      `nothing listens at ${address}`,
      `if the server has stopped, read its log, and check another member; ${usualPorts(kinds)}`
    )
  return code === "ENOTFOUND" || code === "EAI_AGAIN"
    ? unreachable(`the name ${host} cannot be resolved`, "check its spelling")
    : unreachable(`${address} cannot be reached (${code})`, "check the address and the firewall")
}

/** The server runs and speaks TLS, so what it makes of plain text says nothing about its kind. */
const isStalled = ({ answer, error, isEncrypted }: Heard): boolean =>
  isEncrypted && answer === "" && error === "ETIMEDOUT"

/** A server without TLS may refuse a handshake although its requests hang. */
const isMute = ({ answer, error = "" }: Heard): boolean =>
  answer === "" && /^(ETIMEDOUT|ECONNRESET|ERR_SSL_)/.test(error)

const explainUnknownServer = (
  { address }: Target,
  kinds: ReadonlyArray<FindableKind>,
  attempts: ReadonlyArray<Heard>
): CliFailure => {
  if (attempts.some(({ answer }) => answer.includes("/openapi.json lists them")))
    return refusedError(`${address} is a Coterie agent, not an engine; use coterie status --endpoint ${address}`)
  const [proxy] = attempts.flatMap(({ answer }) => proxyIn(answer) ?? [])
  if (proxy !== undefined)
    return refusedError(
      `${address} is the proxy ${proxy}, and no engine answers through it; give the address of a member; ${usualPorts(kinds)}`
    )
  if (attempts.some(isStalled))
    return unreachable(
      `${address} accepts TLS but does not answer in time`,
      "it may be busy, as etcd is during a defragmentation; try another member, or raise --timeout"
    )
  return attempts.every(isMute) && attempts.some(({ error }) => error === "ETIMEDOUT")
    ? unreachable(
        `${address} accepts connections but does not answer`,
        "its process hangs, is out of file descriptors, is busy for longer than --timeout, or waits for a quorum, as etcd does after a start; read its log, and try another member; if none answers, check their peer ports and peer certificates"
      )
    : refusedError(`${address} is not a client port of ${anyOf(kinds)}; ${usualPorts(kinds)}`)
}
