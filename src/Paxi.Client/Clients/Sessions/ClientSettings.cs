using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>The replicas, timeouts and limits of a client.</summary>
/// <param name="Replicas">The replicas that the client may contact, starting with the first.</param>
/// <param name="Timeout">The default timeout of a command.</param>
/// <param name="RetryInterval">
/// How long to wait for a silent replica before one command is tried at the next one. The wait grows if replies are
/// slow.
/// </param>
/// <param name="ReadMode">The default read mode.</param>
/// <param name="MaxOutstanding">
/// How many commands may be in flight, counted from the oldest. Further commands are queued. It must not exceed the
/// replicas' limit for a session.
/// </param>
/// <param name="MaxWaiting">
/// How many commands may be queued. Further commands fail as overloaded, without effect.
/// </param>
public sealed record ClientSettings(
    ImmutableArray<ReplicaId> Replicas, TimeSpan Timeout, TimeSpan RetryInterval, ReadMode ReadMode, int MaxOutstanding,
    int MaxWaiting)
{
    /// <summary>
    /// How many of the first <see cref="Replicas"/> are local to the client (at least 1). The client ignores leader
    /// hints to the others, uses them only while no local replica answers, and returns when one serves it again. If
    /// this is null, the replicas in the zone of the first are local, and a client follows a leader wherever it is.
    /// </summary>
    public int? Own { get; init; }

    /// <summary>Whether the commands come from unrelated callers, as at a server's ports, and have no order.</summary>
    internal bool MayReorder { get; init; }

    /// <summary>Reads the settings from the section <c>paxi</c>.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the key.</exception>
    public static ClientSettings Create(Config paxi, ImmutableArray<ReplicaId> replicas)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        if (replicas.IsDefaultOrEmpty)
        {
            throw new ArgumentException("paxi.address: a client needs at least one replica");
        }

        var bound = Number(paxi, "sessions.max-outstanding", 1, int.MaxValue);
        return new ClientSettings(
            replicas,
            Time(paxi, "client.timeout"),
            Time(paxi, "client.retry-interval"),
            Mode(paxi, "read"),
            Number(paxi, "client.max-outstanding", 1, Math.Min(bound, BatchReader.MaxCommandsPerBlock)),
            Number(paxi, "client.max-waiting", 1, int.MaxValue));
    }

    private static TimeSpan Time(Config paxi, string key)
    {
        var value = Value(paxi, key, static (config, name) => config.GetTimeSpan(name, null, allowInfinite: false),
            "a duration, such as 500ms or 10s");
        return value >= TimeSpan.FromMilliseconds(1) && value <= TimeSpan.FromDays(1)
            ? value
            : throw new ArgumentException($"paxi.{key} = {value} must be between 1ms and 1 day");
    }

    private static int Number(Config paxi, string key, int min, int max)
    {
        var value = Value(paxi, key, static (config, name) => config.GetInt(name), "a whole number");
        return value >= min && value <= max
            ? value
            : throw new ArgumentException($"paxi.{key} = {value} must be between {min} and {max}");
    }

    private static ReadMode Mode(Config paxi, string key) => paxi.GetString(key, "") switch
    {
        "log" => ReadMode.Log,
        "leader" => ReadMode.Leader,
        "quorum" => ReadMode.Quorum,
        "any" => ReadMode.Any,
        var other => throw new ArgumentException($"paxi.{key} = '{other}' must be log, leader, quorum or any"),
    };

    private static T Value<T>(Config paxi, string key, Func<Config, string, T> read, string kind)
    {
        if (!paxi.HasPath(key))
        {
            throw new ArgumentException($"paxi.{key} is missing; it must be {kind}");
        }

        try
        {
            return read(paxi, key);
        }
        catch (Exception fault)
            when (fault is FormatException or OverflowException or InvalidCastException or ArgumentException
                or ConfigurationException)
        {
            throw new ArgumentException($"paxi.{key} = '{paxi.GetString(key, "")}' must be {kind}");
        }
    }
}
