using Paxi.Actors.Replicas;
using Paxi.TestKit.Film;

namespace Paxi.TestKit.Simulation;

/// <content>A run that is filmed.</content>
public sealed partial class SimulationRun
{
    /// <summary>As <see cref="Run(IProtocol, RunOptions)"/>, with its steps on the reel.</summary>
    internal static RunReport Film(IProtocol protocol, RunOptions options, FilmReel reel)
    {
        using var run = new SimulationRun(protocol, options.Validated());
        var recorder = new FilmRecorder(run._cluster, reel);
        run._injector.Began = recorder.Fault;
        var report = run.Run();
        recorder.End();
        run.World.Recorded = null;
        return report;
    }
}
