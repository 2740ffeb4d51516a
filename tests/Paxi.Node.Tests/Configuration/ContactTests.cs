using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Discovery;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Addresses as people type them, and as a handshake tells them. Nothing is connected.</summary>
public sealed class ContactTests
{
    private static readonly string[] Schemes =
        ["", Contact.HttpScheme, Contact.RemoteScheme, Contact.HttpsScheme, Contact.SecureRemoteScheme];

    private static readonly Gen<string> Hosts = Gen.OneOf(
        Gen.Select(Gen.Byte, Gen.Byte, static (third, fourth) => $"10.0.{third}.{fourth}"),
        Gen.Int[1, 65535].Select(static last => $"[fd00::{last:x}]"),
        Gen.Int[0, 99].Select(static number => $"node_{number}.zone-a.example"));

    private static readonly Gen<Contact> Contacts = Gen.Select(
        Gen.OneOf(Schemes), Hosts, Gen.Int[1, 65535], static (scheme, host, port) => new Contact(scheme, host, port));

    [Theory]
    [InlineData(",")]
    [InlineData("/ , ")]
    public void A_list_reads_as_it_was_written(string separator) => Contacts.Array[1, 5].ForAll(250, contacts =>
        Assert.Equal(contacts, Contact.ParseList("--at", string.Join(separator, contacts.AsEnumerable())).ToArray()));

    [Fact]
    public void A_slip_of_the_finger_gives_a_usable_address_or_one_line()
    {
        const string keys = ":/@[].-_%#?\"\\${ \n\u001b09aé";
        var texts = Gen.Select(
            Contacts.Select(static contact => contact.ToString()), Gen.Int[0, 999], Gen.Char[keys],
            static (text, at, key) => text.Insert(1 + (at % (text.Length - 1)), key.ToString()));
        texts.ForAll(2000, static text =>
        {
            if (Contact.Find(text) is { } contact)
            {
                Assert.Equal(contact, Contact.Find(contact.ToString()));
                Assert.Equal((contact.Host, contact.Port, "/"), (contact.Rest.Host, contact.Rest.Port, contact.Rest.PathAndQuery));
            }
            else
            {
                var line = Assert.Throws<ConfigurationException>(() => Contact.ParseList("--at", text)).Message;
                Assert.DoesNotContain(line, char.IsControl);
            }
        });
    }

    [Theory]
    [InlineData(",")]
    [InlineData("host")]
    [InlineData("host:0")]
    [InlineData("host:65536")]
    [InlineData("::1:80")]
    [InlineData("ftp://host:1")]
    [InlineData("http://user@host:1")]
    [InlineData("http://host:1/key")]
    [InlineData("akka.tcp://other@host:1")]
    public void The_error_for_an_invalid_address_lists_the_valid_forms(string text) => Assert.EndsWith(
        Contact.Forms, Assert.Throws<ConfigurationException>(() => Contact.ParseList("--at", text)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_handshake_names_an_actor_system_only_when_it_is_whole()
    {
        Gen.Select(Contacts, ByteEdit.Of(EditKind.Truncate), Gen.Byte.Array[1, 80]).ForAll(500, static sample =>
        {
            var (contact, cut, noise) = sample;
            var node = contact with { Scheme = Contact.RemoteScheme };
            var body = ProtocolProbe.Frame("paxi", node.Host, node.Port)[4..];
            Assert.Equal(node, ProtocolProbe.Origin(body));
            Assert.Null(ProtocolProbe.Origin(cut.Apply(body)));
            Assert.Equal(
                node.Remote.WithSystem("other"),
                ProtocolProbe.Origin(ProtocolProbe.Frame("other", node.Host, node.Port)[4..])?.Remote);
            Assert.Null(ProtocolProbe.Origin(noise));
        });
    }
}
