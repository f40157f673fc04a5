/** One real Yjs client for each document. It runs in Node and in a browser. */
import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider"

/** Connects to every document. `edit` appends one word to each, and `texts` gives what they hold. */
export const openEditors = (url: string, names: ReadonlyArray<string>) => {
  const providers = names.map((name) => {
    const retries = { delay: 300, minDelay: 100, maxDelay: 1000 }
    const websocketProvider = new HocuspocusProviderWebsocket({ url: `${url}/${name}`, ...retries })
    const provider = new HocuspocusProvider({ name, websocketProvider })
    provider.attach()
    return provider
  })
  const texts = providers.map(({ document }) => document.getText())
  return {
    edit: (word: string) => texts.forEach((text) => text.insert(text.length, `${word} `)),
    texts: () => texts.map((text) => text.toJSON()),
    close: () => {
      for (const provider of providers) {
        provider.destroy()
        provider.configuration.websocketProvider.destroy()
      }
    }
  }
}
