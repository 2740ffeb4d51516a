using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A sequential client that puts a key with a lease, renews it in time or at the last moment, reads it just before its
/// time is up, and finally abandons it. It changes client actors, so that the key moves between zones.
/// </summary>
internal sealed class KeyLeaseHolder(
    KeyStoreContext context, IReadOnlyList<SimulatedClient> clients, SeededRandom random, int number) : IRunClient
{
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromSeconds(2);

    private SimulatedClient _client = clients[0];
    private string _key = "";
    private long _lease;
    private int _keyCount;

    /// <summary>Until when the key must last.</summary>
    private TimeSpan _aliveUntil;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private TimeSpan Now => context.Cluster.World.Now;

    private TimeSpan TimeToLive => KeyLeases.TimeToLiveOf(_lease);

    /// <summary>Puts a new key.</summary>
    public void Start()
    {
        _key = string.Create(CultureInfo.InvariantCulture, $"ttl{number}.{++_keyCount}");
        _lease = KeyLeases.NewId(MaxTimeToLive / (1 + random.Next(2)), random.NextInt64());
        context.Expiry.Keys.Add(_key);
        var at = Now > context.BeginsAt ? Now + TimeSpan.FromMilliseconds(20) : context.BeginsAt;
        Send(at, KeyLeases.Starting(new Put(_key, "up"u8.ToArray()), _lease), (result, sentAt) =>
        {
            if (result is null)
            {
                Start();
                return;
            }

            RecordLifetime(sentAt);
            RenewOrAbandon();
        });
    }

    private void RenewOrAbandon()
    {
        var timeLeft = random.Next(2) == 0 ? TimeToLive * 0.6 : TimeSpan.FromMilliseconds(random.Next(150));
        if (random.Next(4) == 0)
        {
            ReadBeforeExpiry(Start);
            return;
        }

        Send(_aliveUntil - timeLeft, KeyLeases.Renewal(_key, _lease), (result, sentAt) =>
        {
            if (result is ConditionalResult { Succeeded: false })
            {
                OnKeyGone();
                return;
            }

            if (result is not null)
            {
                context.Cluster.Coverage["keys renewed"]++;
                RecordLifetime(sentAt);
            }

            RenewOrAbandon();
        });
    }

    private void ReadBeforeExpiry(Action next) => Send(
        _aliveUntil - TimeSpan.FromMilliseconds(random.Next(300)),
        new Scan(KeyRange.Of(_key)) { Mode = ReadMode.Log },
        (result, _) => (result is ScanResult { Count: 0 } ? OnKeyGone : next)());

    private void OnKeyGone()
    {
        context.Expiry.Gone(_key, Now);
        Start();
    }

    private void RecordLifetime(TimeSpan sentAt) =>
        context.Expiry.Promise(_key, _aliveUntil = sentAt + TimeToLive);

    /// <param name="answered">Gets the result, or null unless the command is done, and when it was sent.</param>
    private void Send(TimeSpan at, StoreCommand command, Action<StoreResult?, TimeSpan> answered) =>
        context.Cluster.World.ScheduleOnce(at > Now ? at - Now : TimeSpan.FromMilliseconds(20), () =>
        {
            IsDone = !context.TryBeginOperation();
            if (IsDone)
            {
                return;
            }

            var sentAt = Now;
            _client = random.Next(4) == 0 ? clients[random.Next(clients.Count)] : _client;
            _client.SendOutsideHistory(command, reply =>
            {
                Ends[(int)reply.Outcome]++;
                answered(reply.Outcome == Outcome.Done ? reply.Store : null, sentAt);
            });
        });
}
