using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Clients that keep creating keys under prefixes, so that replicas acquire ranges and create keys without phase 1.
/// Each works in a folder of its own, and then moves to that of the next, whose range it must take over. Once a range
/// can exist, other clients race for its new keys, and read them while they are absent and just after the first write.
/// </summary>
/// <param name="clients">One for each folder. They prefer different zones, as far as there are any.</param>
internal sealed class KeyCreators(RunContext run, IReadOnlyList<SimulatedClient> clients, SeededRandom random)
    : IRunClient
{
    public const int Folders = 3;

    private const int RoundsPerFolder = 18, Rounds = Folders * RoundsPerFolder;

    /// <summary>A zone acquires a prefix only after it has been the only one to create several keys there.</summary>
    private const int UndisturbedRounds = 9;

    /// <summary>Clients do not wait for their replies, so that one fault does not end their work in a folder.</summary>
    private const int MaxOutstanding = 12;

    private readonly List<string>[] _written = [.. Enumerable.Range(0, Folders).Select(static _ => new List<string>())];
    private readonly Queue<string>[] _erased =
        [.. Enumerable.Range(0, Folders).Select(static _ => new Queue<string>())];
    private int _round;
    private int _outstanding;
    private int _keys;
    private int _values;

    public bool IsDone => _round == Rounds && _outstanding == 0;

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    /// <summary>The folders begin like the ordinary keys, so that the same placement rules and homes apply.</summary>
    public static string PrefixOf(int folder) => FormattableString.Invariant($"k{folder}/");

    /// <summary>The part of a folder in which one client creates its keys.</summary>
    public static string PrefixOf(int folder, int client) => FormattableString.Invariant($"k{folder}/{client}/");

    public void Start()
    {
        run.Cluster.Checks.Add(new RangeCoverage(run.Cluster.Coverage));
        run.Cluster.Lives.Erased += OnErased;
        ScheduleRound();
    }

    private void OnErased(string key)
    {
        if (Array.FindIndex(_written, keys => keys.Contains(key)) is >= 0 and var folder)
        {
            _erased[folder].Enqueue(key);
        }
    }

    private void ScheduleRound() => run.World.ScheduleOnce(FaultPlan.Horizon / (Rounds + 1), () =>
    {
        for (var client = 0; client < Folders && _outstanding < MaxOutstanding; client++)
        {
            Work(client, folder: (client + (_round / RoundsPerFolder)) % Folders);
        }

        if (++_round < Rounds)
        {
            ScheduleRound();
        }
    });

    private void Work(int client, int folder)
    {
        var written = _written[folder];
        var older = written.Count > 0 ? written[^(1 + random.Next(Math.Min(written.Count, 4)))] : null;
        if (!_erased[folder].TryDequeue(out var key))
        {
            written.Add(key = FormattableString.Invariant($"{PrefixOf(folder, client)}{++_keys}"));
        }

        var rival = (client + 1 + random.Next(Folders - 1)) % Folders;
        var isDisturbed = _round % RoundsPerFolder >= UndisturbedRounds;
        switch (random.Next(10))
        {
            case 0 when older is not null && run.AcceptsTransactions:
                Send(client, new Transact([new Delete(older), new Set(key, NextValue())]) { MayApplyInPart = true });
                break;
            case 1:
                Send(client, new Set(key, NextValue()), then: () => Send(client, new Delete(key)));
                break;
            case 2:
                Send(client, Read(key), then: () => Send(client, Create(key)));
                break;
            case 3 or 4 when isDisturbed:
                Send(rival, Create(key));
                Send(client, Create(key), after: TimeSpan.FromMilliseconds(1 << random.Next(8)) * random.NextDouble());
                break;
            case 5 when isDisturbed:
                Send(rival, Create(key), then: () => Send(client, random.Next(2) == 0 ? Read(key) : Create(key)));
                break;
            case 6 when isDisturbed:
                Send(client, Create(key), then: () => Send(rival, Create(key)));
                break;
            case 7 or 8:
                Send(client, Create(key), then: () => Send(rival, Read(key)));
                break;
            default:
                Send(client, Create(key));
                break;
        }
    }

    private void Send(int client, Command command, Action? then = null, TimeSpan after = default)
    {
        // A timer is used even without a delay, so that the client actor finishes its current message.
        _outstanding++;
        run.World.ScheduleOnce(after, () => clients[client].Send(command, reply =>
        {
            Ends[(int)reply.Outcome]++;
            _outstanding--;
            if (reply.Outcome == Outcome.Done)
            {
                then?.Invoke();
            }
        }));
    }

    private Command Create(string key) =>
        random.Next(4) == 0 ? new CompareAndSet(key, null, NextValue()) : new Set(key, NextValue());

    private Get Read(string key) =>
        new(key) { Mode = run.Workload.ReadModes[random.Next(run.Workload.ReadModes.Length)] };

    private byte[] NextValue() => Encoding.UTF8.GetBytes(FormattableString.Invariant($"new {++_values}"));
}
