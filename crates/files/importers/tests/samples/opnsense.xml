<?xml version="1.0"?>
<opnsense>
  <system>
    <hostname>firewall</hostname>
    <domain>home.lan</domain>
  </system>
  <dhcpd>
    <lan>
      <enable>1</enable>
      <domain>devices.lan</domain>
      <staticmap>
        <mac>02:00:00:00:00:30</mac>
        <ipaddr>192.168.1.30</ipaddr>
        <hostname>camera</hostname>
      </staticmap>
    </lan>
  </dhcpd>
  <dnsmasq version="1.0.8" persisted_at="1760000000.12">
    <enable>0</enable>
    <hosts uuid="0b6d2c1e-5f4a-4a50-9a53-0f6d1b9f7a01">
      <host>old</host>
      <domain>home.lan</domain>
      <ip>192.168.1.99</ip>
      <descr/>
      <aliases/>
    </hosts>
  </dnsmasq>
  <OPNsense>
    <unboundplus version="1.0.12">
      <general>
        <enabled>1</enabled>
        <port>53</port>
        <regdhcp>0</regdhcp>
        <regdhcpstatic>1</regdhcpstatic>
        <txtsupport>0</txtsupport>
      </general>
      <dots>
        <dot uuid="5a0f4a0e-6a0d-4c39-8f0b-fd1ab5e10c01">
          <enabled>1</enabled>
          <type>forward</type>
          <domain>office.example</domain>
          <server>10.20.0.1</server>
        </dot>
      </dots>
      <hosts>
        <host uuid="2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e01">
          <enabled>1</enabled>
          <hostname>nas</hostname>
          <domain>home.lan</domain>
          <rr>A</rr>
          <mxprio/>
          <mx/>
          <server>192.168.1.10</server>
          <description>Files</description>
        </host>
        <host uuid="2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e02">
          <enabled>1</enabled>
          <hostname>*</hostname>
          <domain>apps.home.lan</domain>
          <rr>A</rr>
          <server>192.168.1.10</server>
          <description/>
        </host>
        <host uuid="2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e03">
          <enabled>0</enabled>
          <hostname>attic</hostname>
          <domain>home.lan</domain>
          <rr>A</rr>
          <server>192.168.1.50</server>
          <description/>
        </host>
        <host uuid="2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e04">
          <enabled>1</enabled>
          <hostname/>
          <domain>home.lan</domain>
          <rr>MX</rr>
          <mxprio>10</mxprio>
          <mx>mail.home.lan</mx>
          <server/>
          <description/>
        </host>
      </hosts>
      <aliases>
        <alias uuid="7c9e6679-7425-40de-944b-e07fc1f90a01">
          <enabled>1</enabled>
          <host>2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e01</host>
          <hostname>photos</hostname>
          <domain/>
          <description/>
        </alias>
        <alias uuid="7c9e6679-7425-40de-944b-e07fc1f90a02">
          <enabled>1</enabled>
          <host>2f1d8c5a-93a5-4c85-9d4c-3c6a0a2b1e02</host>
          <hostname>wiki</hostname>
          <domain>home.lan</domain>
          <description/>
        </alias>
      </aliases>
    </unboundplus>
  </OPNsense>
</opnsense>
