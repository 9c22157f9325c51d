// The wallet's page. `#pay=URL` buys a page; without it, the page shows the wallet.
import { type JSX, render } from 'preact'
import { HomeView } from './home-view.tsx'
import { WithAccount } from './join-view.tsx'
import { Title } from './parts.tsx'
import { PayView } from './pay-view.tsx'

const link = location.hash
// What a site has found out about its cookies holds only here and now, so a bookmark or a copy of the address must lack it.
if (link.includes('&cookies=')) history.replaceState(null, '', link.replace(/&cookies=\w*/, ''))

function Page(): JSX.Element {
  // Static files cannot forbid frames by a header, and a site could cover a framed wallet with its own text.
  if (window.top !== window) return <Title>This wallet does not work inside another page.</Title>
  if (!window.isSecureContext || !navigator.locks || !URL.canParse || !AbortSignal.any)
    return <Title>This wallet needs a recent browser, and an address that begins with https.</Title>
  return <WithAccount>{link.startsWith('#pay=') ? <PayView link={link} /> : <HomeView />}</WithAccount>
}

// One load is about one link. A page that the back button brings out of the browser's cache would show an old state.
addEventListener('hashchange', () => location.reload())
addEventListener('pageshow', ({ persisted }) => persisted && location.reload())
render(<Page />, document.querySelector('main')!)
