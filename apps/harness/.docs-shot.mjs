import { chromium } from "playwright-core";
const b = await chromium.launch({executablePath:"/usr/bin/chromium",args:["--disable-quic","--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]});
const p = await (await b.newContext({viewport:{width:1240,height:790}})).newPage();
await p.goto("http://127.0.0.1:42959/ui/#token=csyLZAqZhOLQqeMEByyt9qYFgO_aKIg__q9X2vmCcGc"); await p.goto(new URL("#/applications/hello","http://127.0.0.1:42959/ui/#token=csyLZAqZhOLQqeMEByyt9qYFgO_aKIg__q9X2vmCcGc").href);
for (let i=0;i<60;i++){ await fetch("http://127.0.0.1:18090/").then(r=>r.text()); await new Promise(r=>setTimeout(r,200)); }
await p.screenshot({path:"/tmp/project.png",fullPage:true});
await p.goto(new URL("#/","http://127.0.0.1:42959/ui/#token=csyLZAqZhOLQqeMEByyt9qYFgO_aKIg__q9X2vmCcGc").href); await p.getByText("No problems").waitFor({timeout:8000}).catch(()=>{}); await p.getByText("Memory").first().waitFor();
await p.screenshot({path:"/tmp/overview.png"}); await b.close();
