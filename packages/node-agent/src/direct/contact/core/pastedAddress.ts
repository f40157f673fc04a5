/** Addresses as hosting providers print them, in the form of a URL. */

const unquoted = (text: string): string => text.trim().replace(/^(["'`])(.*)\1$/s, "$2")

/**
 * The address in quotes, in the line of an env file, in a command for `redis-cli -u`, or in a connection string of
 * .NET.
 */
export const addressIn = (pasted: string): string => {
  const text = unquoted(unquoted(pasted).replace(/^(export )?[A-Z][A-Z\d_]*=(?=["']?[a-z+]+:\/\/)/, ""))
  const [, url] = /^(?:redis|valkey)-cli\s(?:.*\s)?(?:-u|--uri)\s+(\S+)/.exec(text) ?? []
  if (url !== undefined)
    return /\s--tls(\s|$)/.test(text) ? unquoted(url).replace(/^(redis|valkey):/, "$1s:") : unquoted(url)
  const [, hosts, settings] = /^([^@/=]+?:\d+),([a-z]+=.*)$/is.exec(text) ?? []
  return hosts === undefined || settings === undefined ? text : withSettings(hosts, settings)
}

/** Takes settings such as `password=abc,ssl=True`. */
const withSettings = (hosts: string, settings: string): string => {
  const valueOf = (name: string) => new RegExp(`(?:^|,)${name}=([^,]*)`, "i").exec(settings)?.[1] ?? ""
  const login = ["user", "password"].map((name) => encodeURIComponent(valueOf(name))).join(":")
  return `${/^true$/i.test(valueOf("ssl")) ? "rediss" : "redis"}://${login}@${hosts}`
}
