// A placeholder for uPlot in a build that lacks it. The console then shows only the legends of its charts.
export default null;
