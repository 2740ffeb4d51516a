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
    private int _keys;

    /// <summary>Until when the key must last.</summary>
    private TimeSpan _until;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private TimeSpan Now => context.Cluster.World.Now;

    private TimeSpan TimeToLive => KeyLeases.TimeToLiveOf(_lease);

    /// <summary>Puts a new key.</summary>
    public void Start()
    {
        _key = string.Create(CultureInfo.InvariantCulture, $"ttl{number}.{++_keys}");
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

            Promise(sentAt);
            Continue();
        });
    }

    private void Continue()
    {
        var left = random.Next(2) == 0 ? TimeToLive * 0.6 : TimeSpan.FromMilliseconds(random.Next(150));
        if (random.Next(4) == 0)
        {
            Read(Start);
            return;
        }

        Send(_until - left, KeyLeases.Renewal(_key, _lease), (result, sentAt) =>
        {
            if (result is ConditionalResult { Succeeded: false })
            {
                Gone();
                return;
            }

            if (result is not null)
            {
                context.Cluster.Coverage["keys renewed"]++;
                Promise(sentAt);
            }

            Continue();
        });
    }

    private void Read(Action next) => Send(
        _until - TimeSpan.FromMilliseconds(random.Next(300)), new Scan(KeyRange.Of(_key)) { Mode = ReadMode.Log },
        (result, _) => (result is ScanResult { Count: 0 } ? Gone : next)());

    private void Gone()
    {
        context.Expiry.Gone(_key, Now);
        Start();
    }

    private void Promise(TimeSpan sentAt) => context.Expiry.Promise(_key, _until = sentAt + TimeToLive);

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
