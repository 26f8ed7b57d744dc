import "uplot/dist/uPlot.min.css";
import "./styles/base.css";
import "./styles/controls.css";
import "./styles/navigation.css";
import "./styles/layout.css";
import "./styles/components.css";
import "./styles/tables.css";
import "./styles/history.css";
import "./styles/update-dialog.css";
import { render } from "preact";
import { App } from "./app.js";

render(<App />, document.getElementById("app")!);
