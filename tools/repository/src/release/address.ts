/** The repository's public address, to which the published packages link. */
import { Refusal } from "./Refusal.ts"

const setAddress = "npm pkg set repository.url=git+https://HOST/OWNER/NAME.git --workspace packages"

/** The address of the repository's web pages, from `repository.url`. */
const webAddress = (address: string): string => {
  const [, web] = /^git\+(https:\/\/[^@]+)\.git$/.exec(address) ?? []
  if (web === undefined)
    throw new Refusal(`repository.url is ${address}, to which no page can link. Run \`${setAddress}\` and commit.`)
  return web
}

/** Rewrites the relative links of a page, which lead nowhere in an installed package, to the repository at this commit. */
export const withAbsoluteLinks = (
  page: { readonly path: string; readonly text: string },
  address: string,
  commit: string
): string => {
  const base = `${webAddress(address)}/blob/${commit}/${page.path}`
  return page.text.replaceAll(/(?<=\]\()[^)\s#][^)\s]*/g, (link) => new URL(link, base).href)
}

/** Refuses the placeholder, except for a registry on loopback: a published version cannot be corrected. */
export const requirePublicAddress = (address: string, registry: string): void => {
  if (new URL(webAddress(address)).hostname.endsWith(".invalid") && new URL(registry).hostname !== "127.0.0.1")
    throw new Refusal(`repository.url is still a placeholder. Run \`${setAddress}\`, commit, and pack again.`)
}
