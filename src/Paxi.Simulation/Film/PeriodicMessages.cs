using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.Transcripts;

namespace Paxi.TestKit.Film;

/// <summary>
/// Finds the heartbeats and other periodic messages in a film. It observes the protocol instead of relying on names or
/// attributes, so that it also works for a user's protocol.
/// </summary>
internal static class PeriodicMessages
{
    private const int MaxSteps = 2_000_000;

    /// <summary>
    /// Returns the names of the message types that a cluster keeps sending without clients. That cluster is a separate
    /// one, so the filmed run is not affected.
    /// </summary>
    public static HashSet<string> FindTypes(IProtocol protocol, RunReport run)
    {
        using var cluster = new SimulatedCluster(protocol, new ClusterOptions
        {
            ZoneSizes = run.Plan.ZoneSizes.IsEmpty ? run.Options.Sizes : run.Plan.ZoneSizes,
            Settings = run.Plan.Settings,
            StateMachine = run.Options.StateMachine,
            Network = new() { Serializes = run.Options.Serializes },
        });
        cluster.Tolerates = Tolerated.Everything;
        cluster.Start();
        var startup = TimeSpan.FromSeconds(1) + (4 * cluster.Settings.GetTimeSpan("election-timeout"));
        HashSet<string> types = [];

        // A longer run can contain messages with longer periods.
        Observe(TimeSpan.FromSeconds(Math.Clamp(run.Virtual.TotalSeconds, 1, 30)));

        // Heartbeats can have another type while a member is missing. A smaller cluster would lose its quorum.
        if (cluster.Replicas.Length >= 3)
        {
            cluster.Node(cluster.Replicas[^1]).Crash();
            Observe(TimeSpan.FromSeconds(1));
        }

        return types;

        void Observe(TimeSpan window)
        {
            cluster.World.Run(within: startup, stepLimit: MaxSteps);
            cluster.Network.Moved = (_, delivery) =>
                types.UnionWith(FilmRecorder.MessagesOf(delivery).Select(MessageText.NameOf));
            cluster.World.Run(within: window, stepLimit: MaxSteps);
            cluster.Network.Moved = null;
        }
    }

    /// <summary>
    /// Marks the messages of those types as periodic, unless they do other work. Raft, for example, uses one type for
    /// both heartbeats and entries.
    /// </summary>
    /// <remarks>
    /// A message does other work if it carries a batch, or if its sender or receiver does something else at the same
    /// instant. Actors run in zero virtual time, so that includes an acknowledgment of a vote, and a heartbeat whose
    /// commit index decides a slot.
    /// </remarks>
    public static void Mark(FilmReel reel, IReadOnlySet<string> types)
    {
        var candidates = reel.Steps
            .Where(step => step is { Kind: StepKind.Send, Subject.Carried: [] } && types.Contains(step.Name))
            .ToDictionary(static step => step.Number);
        var steps = reel.Steps.Where(static step => step.Kind is not (StepKind.Lose or StepKind.Up));
        var byCandidate = steps.ToLookup(
            step => candidates.GetValueOrDefault(step.Kind == StepKind.Arrive ? step.Sent : step.Number),
            static step => (step.Lane, step.Ticks));
        var busy = byCandidate[null].ToHashSet();
        foreach (var message in candidates.Values)
        {
            message.IsPeriodic = !busy.Overlaps(byCandidate[message]);
        }
    }
}
