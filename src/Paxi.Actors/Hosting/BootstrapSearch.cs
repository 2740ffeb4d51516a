using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Finds out whether the first seed node, whose journal is empty, is new or has lost its data. It is new if, for a
/// while, no other node may have a replica and no replica tries to reach it. Servers and applications both use this.
/// </summary>
internal sealed class BootstrapSearch(ReplicaId self, string directory, Action<string> inform, Action<string> warn)
{
    /// <summary>Replicas probe a silent voter every second, so they are heard within this many rounds.</summary>
    public const int QuietRounds = 8;

    public static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    public int Rounds { get; init; } = QuietRounds;

    /// <summary>How the user can bootstrap a cluster without this search.</summary>
    public required string HowToSkip { get; init; }

    /// <summary>Returns null once the node may bootstrap a cluster. While that is unknown, it waits.</summary>
    /// <param name="ask">Asks the other nodes once.</param>
    /// <param name="findCaller">Describes a replica that has tried to reach this one; null if none has.</param>
    /// <exception cref="ConfigurationException">A replica that is no seed node takes this one for a member.</exception>
    public async Task<ClusterInfo?> RunAsync(
        Func<Task<SeedAnswer[]>> ask, Func<string?> findCaller, CancellationToken cancellation)
    {
        inform($"{self} is the first seed node and has no data; looking for an existing cluster");
        SeedAnswer[] answers = [];
        var reported = "";
        for (var quiet = 0; quiet < Rounds; await Task.Delay(Round, cancellation).ConfigureAwait(false))
        {
            answers = await ask().ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is { } cluster)
            {
                return cluster;
            }

            var doubts = string.Join("; ", answers.Where(static answer => answer.MayHaveData));
            if (doubts.Length == 0)
            {
                RequireNoCaller(findCaller());
                quiet++;
                continue;
            }

            quiet = 0;
            if (doubts != reported)
            {
                reported = doubts;
                warn($"{self} waits, because another node may have the cluster's data: {doubts}. Start that node, "
                    + $"with the same first seed node. If the cluster is new, you can also {HowToSkip}.");
            }
        }

        var absent = answers.Length == 0
            ? ""
            : $" ({string.Join<SeedAnswer>("; ", answers)}). Every other node must list this one as its first seed "
                + "node, or it may bootstrap a second cluster";
        inform($"{self} found none; bootstrapping a new cluster{absent}");
        return null;
    }

    private void RequireNoCaller(string? caller)
    {
        if (caller is not null)
        {
            throw new ConfigurationException(
                $"{self} has no data in {directory}, but {caller} takes it for a member of a running cluster. "
                + "Check that its volume is mounted. To join that cluster again, add that replica's address to "
                + $"{NodeFile.SeedsKey}. To bootstrap a separate one, {HowToSkip}");
        }
    }
}
