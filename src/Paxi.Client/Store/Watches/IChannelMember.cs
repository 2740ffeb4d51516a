namespace Paxi.Actors.Store;

/// <summary>A watch, as its channel sees it. A call may still arrive after the watch has left the channel.</summary>
internal interface IChannelMember
{
    /// <summary>Null if the watch has left.</summary>
    WatchCursor? CursorInChannel { get; }

    /// <inheritdoc cref="WatchReader.SeenRevision"/>
    long SeenRevision { get; }

    void OnPage(in ChannelPage page);

    /// <summary>The shared read was refused. The watch reads by itself, to learn whether that applies to it.</summary>
    void OnRefused();

    /// <summary>The store has gone back to that revision. A watch that has seen a later one fails.</summary>
    void OnStoreReset(long revision);
}
