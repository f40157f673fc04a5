/** Run from source, this module bundles the page. Every build replaces it by the result: see `page/bundle.ts`. */
import type { BuiltPage } from "../servePage.ts"

// oxlint-disable-next-line typescript/no-unsafe-assignment -- the bundler is no part of the package, so its types are out of reach
const bundler: { bundlePage(folder: URL): Promise<BuiltPage> } = await import(
  new URL("../../page/bundle.ts", import.meta.url).href
)

export const builtPage: BuiltPage = await bundler.bundlePage(new URL("../../page/", import.meta.url))
