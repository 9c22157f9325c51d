import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { Browser, chromium, chromiumNote } from './browser.ts'

test.skipIf(!chromium)(`a script may leave its page before it ends, but may not throw${chromiumNote}`, async () => {
  const server = createServer(({ url }, response) => response.end(url)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close().closeAllConnections())
  await once(server, 'listening')
  const browser = await Browser.open()
  onTestFinished(() => browser.close())
  await browser.goto(`http://127.0.0.1:${server.address().port}/first`)
  await browser.until('document.body.innerText === "/first"')
  await browser.leaveBy('location = "/second"; window.forEver = new Promise(() => {})')
  expect(await browser.readWhenSet('location.pathname === "/second" && document.body.innerText')).toBe('/second')
  await expect(browser.leaveBy('missing()')).rejects.toThrow('missing is not defined')
})
