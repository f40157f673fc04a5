/** Who may do what with the API: one rule for every route, by its method and path. */
import { type Role, roles } from "../../../core/roles.ts"

/** What a request reveals about its caller. */
export interface Asking {
  readonly method: string
  /** The path as the route declares it, such as `/v1/groups/:group/transfer`. */
  readonly route: string
  /** Address of the caller. */
  readonly from: string
  readonly isLocal: boolean
  /** The name in `Host`, without the port. */
  readonly host: string
  /** `Host` names this machine, or any address: no page's own name can be that. */
  readonly isOwnHost: boolean
  /** A browser sent it for a page: it names the page in `Origin`. */
  readonly isPage: boolean
  /**
   * Present if that page is the agent's own. `isLoopback`: the browser loaded it from its own machine, by a name that
   * nobody else can have.
   */
  readonly ownPage?: { readonly isLoopback: boolean } | undefined
  /** The cluster that it is meant for, if it says so. */
  readonly cluster?: string | undefined
  /** The role of its token; `unknown` for a token that is not among ours, undefined without one. */
  readonly token: Role | "unknown" | undefined
  /** It came over TLS. */
  readonly isEncrypted: boolean
}

export interface AccessRules {
  /** Callers on other machines may change this node without a token. */
  readonly allowRemoteChanges: boolean
  /** Every caller needs a token. */
  readonly hasTokens: boolean
  /** The role that a caller on this machine has without a token, although the agent has tokens. */
  readonly localRole?: Role | undefined
  /** The name of this cluster. */
  readonly cluster?: string
  /** The names in `Host` under which a request needs no token, besides addresses and `localhost`. */
  readonly hosts?: ReadonlyArray<string> | undefined
  /** Routes whose changes carry secrets, such as the cluster's keys. */
  readonly secretRoutes: ReadonlySet<string>
}

/** `unauthorized`: another token may help. `forbidden`: this caller may not. */
export interface Refusal {
  readonly reason: "unauthorized" | "forbidden"
  readonly detail: string
}

/** Whether the request only reads. Every other method changes something. */
export const isReading = (method: string): boolean => ["GET", "HEAD", "OPTIONS"].includes(method)

/** These answer with a status and the names of checks, to orchestrators that can send no token. */
const forEverybody = /^\/(health\/(live|startup|ready)|livez|liveness|startupz|healthz|readyz|readiness)$/
/** These tell load balancers and monitoring what they need. */
const forProbes = /^\/(health\/drain|leader|primary|read-write|replica|near|metrics)$/

/** The role that a request needs; undefined when it needs none. A route that is not named here needs more, never less. */
export const neededRole = ({ method, route }: Pick<Asking, "method" | "route">): Role | undefined => {
  if (!isReading(method)) return "operator"
  if (forEverybody.test(route)) return undefined
  return forProbes.test(route) ? "probe" : "viewer"
}

export const refusalOf = (asking: Asking, rules: AccessRules): Refusal | undefined => {
  const needed = neededRole(asking)
  if (needed === undefined) return undefined
  return (
    (needed === "probe" ? undefined : refuseHost(asking, rules)) ??
    (needed === "operator" && asking.isPage ? refusePage(asking, rules) : undefined) ??
    refuseCaller(asking, needed, rules) ??
    refuseCluster(asking, rules)
  )
}

const refuseCluster = ({ cluster: meant }: Asking, { cluster }: AccessRules) =>
  meant === undefined || meant === cluster
    ? undefined
    : forbidden(`this request is meant for cluster ${meant}, but this agent belongs to cluster ${cluster}`)

/**
 * A web page can point its own name at this machine (DNS rebinding), and then read what a local program can. It cannot
 * change `Host`, and it has no token.
 */
const refuseHost = ({ host, isOwnHost, token }: Asking, { hasTokens, hosts = [] }: AccessRules) => {
  if (isOwnHost || token !== undefined || hosts.some((listed) => isNamed(host, listed.toLowerCase()))) return undefined
  return hasTokens
    ? unauthorized(`under the name "${host}" this needs a token`)
    : forbidden(`this agent does not respond under the name "${host}"; use its address, or add the name to api.hosts`)
}

const isNamed = (host: string, listed: string): boolean => {
  const name = host.replace(/\.$/, "")
  return listed.startsWith("*.") ? name.endsWith(listed.slice(1)) : name === listed
}

/** A proxy on this machine makes every browser look local, so the page's own address decides whether it needs a token. */
const refusePage = ({ isLocal, ownPage, token }: Asking, rules: AccessRules) => {
  if (ownPage === undefined) return forbidden("web pages may not change this node")
  if (token !== undefined || (ownPage.isLoopback && isLocal && isGrantedLocally("operator", rules))) return undefined
  return rules.hasTokens
    ? unauthorized("to make changes in the web UI, sign in with a token that has the role operator")
    : forbidden(
        "without tokens, the web UI can make changes only at 127.0.0.1 on the node's own machine; set api.tokens_file"
      )
}

const refuseCaller = (asking: Asking, needed: Role, rules: AccessRules): Refusal | undefined => {
  if (asking.token === undefined) return withoutToken(asking, needed, rules)
  if (asking.token === "unknown")
    return unauthorized("this node does not know the token; coterie token create makes a token for api.tokens_file")
  if (roles.indexOf(asking.token) < roles.indexOf(needed))
    return forbidden(`this needs a token with the role ${needed}; your token has the role ${asking.token}`)
  return changesSecrets(asking, rules) && !asking.isLocal && !asking.isEncrypted
    ? forbidden(
        "keys may be sent over the network only with TLS; set api.tls, or run the command on the node's own machine"
      )
    : undefined
}

const isGrantedLocally = (needed: Role, { hasTokens, localRole }: AccessRules): boolean =>
  !hasTokens || (localRole !== undefined && roles.indexOf(localRole) >= roles.indexOf(needed))

const withoutToken = (asking: Asking, needed: Role, rules: AccessRules) => {
  const { allowRemoteChanges, hasTokens } = rules
  if (hasTokens && !asking.isLocal)
    return unauthorized(`from ${asking.from} this needs a token with the role ${needed}`)
  if (!isGrantedLocally(needed, rules))
    return unauthorized(
      `this needs a token with the role ${needed}; on the agent's machine, only the commands of root and of the agent's own user need none`
    )
  if (needed !== "operator") return undefined
  const staysHere = changesSecrets(asking, rules)
  if (allowRemoteChanges && !staysHere) return undefined
  const orElse = hasTokens ? ", or send a token with the role operator" : orElseOpen(staysHere)
  if (!asking.isOwnHost)
    return (hasTokens ? unauthorized : forbidden)(
      `this cannot be changed under the name "${asking.host}"; use 127.0.0.1${orElse}`
    )
  return asking.isLocal
    ? undefined
    : forbidden(
        `this can be changed from the node's own machine only, not from ${asking.from}; run the command there${orElse}`
      )
}

const orElseOpen = (staysHere: boolean): string => (staysHere ? "" : ", or give operators a token: api.tokens_file")

const forbidden = (detail: string): Refusal => ({ reason: "forbidden", detail })
const unauthorized = (detail: string): Refusal => ({ reason: "unauthorized", detail })

const changesSecrets = ({ method, route }: Asking, { secretRoutes }: AccessRules): boolean =>
  !isReading(method) && secretRoutes.has(route)
