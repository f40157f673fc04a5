/**
 * The command line for a new member. It is modelled on that of a running member, so that clients and scrapers find the
 * same listeners.
 */
import { listed } from "../../diagnosis/core/names.ts"
import { copyOfFlags, flagsIn } from "../../raft/core/flagsIn.ts"
import { sharedFlags } from "./flags.ts"

/** The URLs that a member advertises. */
export interface MemberUrls {
  readonly name: string
  readonly peerUrls: ReadonlyArray<string>
  readonly clientUrls: ReadonlyArray<string>
}

/** A member that runs, and its command line. */
export interface Model extends MemberUrls {
  readonly cmdline: ReadonlyArray<string>
}

/** A member that is yet to start. */
export interface Joiner {
  readonly name: string
  readonly peerUrl: string
  readonly clientUrl: string
}

const fileFlags = {
  "cert-file": "value",
  "key-file": "value",
  "trusted-ca-file": "value",
  "client-crl-file": "value",
  "peer-cert-file": "value",
  "peer-key-file": "value",
  "peer-trusted-ca-file": "value",
  "peer-crl-file": "value"
} as const

/** The flags that may be printed, and that every version accepts. */
export const basicFlags = {
  ...fileFlags,
  ...sharedFlags,
  "auto-tls": "switch",
  "peer-auto-tls": "switch",
  "peer-client-cert-auth": "switch",
  "peer-cert-allowed-cn": "value",
  "cipher-suites": "value",
  "tls-min-version": "value",
  "quota-backend-bytes": "value"
} as const

const listenerFlags = {
  "listen-peer-urls": "value",
  "listen-client-urls": "value",
  "listen-client-http-urls": "value",
  "listen-metrics-urls": "value"
} as const

/**
 * The command, and what the operator must know about it. Without a model, it has only the listeners that the new member
 * advertises.
 */
export const startCommand = (members: ReadonlyArray<MemberUrls>, joiner: Joiner, model: Model | undefined) => {
  const { clientUrl, name, peerUrl } = joiner
  const others = members
    .flatMap((member) => member.peerUrls.map((url) => ({ name: member.name, url })))
    .filter(({ url }) => url !== peerUrl)
  const isAlone = others.every(({ url }) => machineOf(url) !== machineOf(peerUrl))
  const { flags: listeners, leftOut } = listenersOf(joiner, model, isAlone)
  const cmdline = model?.cmdline ?? []
  const files = new Set(Object.values(flagsIn(cmdline, fileFlags)))
  return {
    command: [
      "etcd",
      `--name=${name}`,
      `--data-dir=${name}.etcd`,
      ...listeners,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--initial-cluster=${[...others, { name, url: peerUrl }].map((one) => `${one.name}=${one.url}`).join(",")}`,
      "--initial-cluster-state=existing",
      ...copyOfFlags(cmdline, basicFlags).map((flag) => `--${flag}`)
    ],
    notes: [
      "The data directory must be empty.",
      ...(files.size === 0 ? [] : [`It needs ${listed([...files])}, with certificates for its own address.`]),
      ...(leftOut.length === 0 ? [] : [`${model?.name} also listens at ${listed(leftOut)}; add its own.`]),
      ...(flagsIn(cmdline, listenerFlags)["listen-client-urls"] === undefined
        ? ["Add the TLS files and further listeners that the other members have; their flags do not show them."]
        : [])
    ]
  }
}

const listenersOf = (joiner: Joiner, model: Model | undefined, isAlone: boolean) => {
  const theirs = flagsIn(model?.cmdline ?? [], listenerFlags)
  const leftOut: Array<string> = []
  const flags = Object.keys(listenerFlags).flatMap((flag) => {
    const isPeer = flag === "listen-peer-urls"
    const to = isPeer ? joiner.peerUrl : joiner.clientUrl
    const from = (isPeer ? model?.peerUrls : model?.clientUrls)?.[0] ?? ""
    const urls = (theirs[flag]?.split(",") ?? []).flatMap((url) => {
      const own = moved(url, from, to)
      // On a machine with another member, the address is taken.
      if (own !== undefined && (isAlone || own !== url)) return [own]
      leftOut.push(url)
      return []
    })
    const advertised = isPeer || flag === "listen-client-urls" ? [listenUrl(to)] : []
    const all = withoutOverlaps([...new Set([...urls, ...advertised])])
    return all.length === 0 ? [] : [`--${flag}=${all.join(",")}`]
  })
  return { flags, leftOut }
}

/** All empty for a URL without a port, or of a socket file. */
export const partsOf = (url: string) => {
  const [, scheme = "", host = "", port = ""] = /^(https?):\/\/(.+):(\d+)\/?$/.exec(url) ?? []
  return { scheme, host, port }
}

export const isLoopback = (host: string): boolean => /^(127\.[\d.]+|localhost|\[::1\])$/.test(host)
export const isEverywhere = (host: string): boolean => host === "0.0.0.0" || host === "[::]"
const machineOf = (url: string): string => (isLoopback(partsOf(url).host) ? "" : partsOf(url).host)

/**
 * A listener of the member that advertises `from`, for the one that advertises `to`. Undefined if it is on an address
 * that we cannot match.
 */
const moved = (url: string, from: string, to: string): string | undefined => {
  const { host, port, scheme } = partsOf(url)
  const old = partsOf(from)
  const next = partsOf(to)
  const isOwn = host !== "" && host === old.host
  if (!isOwn && !isLoopback(host) && !isEverywhere(host)) return undefined
  return listenUrl(`${scheme}://${isOwn ? next.host : host}:${port === old.port ? next.port : port}`)
}

/** A listener on all addresses leaves no room for another one at its port. */
const withoutOverlaps = (urls: ReadonlyArray<string>): ReadonlyArray<string> =>
  urls.filter((url) => {
    const widest = urls.find((one) => isEverywhere(partsOf(one).host) && partsOf(one).port === partsOf(url).port)
    return widest === undefined || widest === url
  })

/** etcd listens on IP addresses only. */
const listenUrl = (url: string): string => url.replace(/\/\/(?!localhost:|\[|[\d.]+:)[^:]+/, "//0.0.0.0")
